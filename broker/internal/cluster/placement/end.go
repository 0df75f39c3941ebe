package placement

import (
	"context"
	"sync"

	"github.com/wheelmq/wheelmq/internal/model/author"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// foresee reports whether this group has the half message of an end. If the end commits a message that cancels or keeps
// a timer which another group may hold, foresee also returns that message.
func (s *Service) foresee(end *remoting.EndTransactionRequest) (has bool, commit *message.Record) {
	has, commit = s.opts.Halves.Foresee(end, func(props []byte) bool {
		return (s.opts.Members.Any() && message.PropertyText(props, message.PropertyTimerKey) != "") || s.opts.CancelsByID(props)
	})
	if commit == nil || !HasHomes(s.opts.Topics, commit.Topic) {
		return has, nil
	}
	if _, once := s.opts.KeyOf(commit.Properties); once || s.endsKey(commit) || s.opts.CancelsByID(commit.Properties) {
		return has, commit
	}
	return has, nil
}

func (s *Service) endsKey(commit *message.Record) bool {
	return message.CancelsByKey(commit.Properties) || s.opts.Undelayed(commit.Properties, commit.BornTimestamp)
}

// EndLeaves reports whether End must serve the end of a transaction.
func (s *Service) EndLeaves(end *remoting.EndTransactionRequest) bool {
	has, commit := s.foresee(end)
	if has && commit == nil {
		return false
	}
	if has && s.opts.Recalls.CancelsMayMiss() {
		return true
	}
	return s.opts.Members.Any() || s.opts.Transfer.Moved() || !s.opts.Peers.Alone(message.TopicTimer)
}

// End serves the end of a transaction that concerns other groups.
func (s *Service) End(ex *remoting.Exchange) error {
	var end remoting.EndTransactionRequest
	if err := remoting.DecodeHeader(&ex.Req.Ext, &end); err != nil {
		return err
	}
	has, commit := s.foresee(&end)
	if !has {
		return s.later(ex, "", s.endElsewhere)
	}
	order := ""
	if commit != nil && !s.opts.CancelsByID(commit.Properties) {
		order = keyOrder(commit.Topic, message.PropertyText(commit.Properties, message.PropertyTimerKey))
	}
	return s.later(ex, order, s.endHere)
}

// endHere ends a transaction of this group. The other groups store a commit's cancel first. If that fails, the transaction
// stays open, and the answer to its check repeats the cancel.
func (s *Service) endHere(ctx context.Context, r *request) (*remoting.Command, error) {
	var end remoting.EndTransactionRequest
	if err := remoting.DecodeHeader(&r.command.Ext, &end); err != nil {
		return nil, err
	}
	_, commit := s.foresee(&end)
	if commit == nil {
		return s.opts.Begin(&r.command, r.From)(ctx)
	}
	key, _ := s.opts.KeyOf(commit.Properties)
	// The ID records which transaction has ended a timer. cancelAtHome adds its own suffix to that of a replacing message.
	id := message.PropertyText(commit.Properties, message.PropertyUniqKey)
	if id != "" && (key == "" || message.CancelsByKey(commit.Properties)) {
		id += author.CommitSuffix
	}
	send, err := r.asSend(commit, id)
	if err != nil {
		return nil, err
	}
	if key == "" {
		if err = s.completeCancel(ctx, send, commit.Topic); err != nil {
			s.opts.Begin(&send.command, send.From) // a message that waits here may be due before the check
		}
	} else if _, answer, failure := s.storeIfHome(ctx, r, commit.Topic, key); failure != nil || answer != nil {
		return answer, failure
	} else if s.endsKey(commit) { // a series with WMQ_TIMER_KEEP takes its schedule over when it arrives at the home
		err = s.cancelAtHome(ctx, send, commit.Topic, key)
	}
	if err != nil {
		return nil, err
	}
	return s.opts.Begin(&r.command, r.From)(ctx)
}

// asSend returns a send without a transaction and keys, which has the other properties of the commit r. id may be empty.
func (r *request) asSend(commit *message.Record, id string) (*request, error) {
	h := remoting.SendMessageRequest{Topic: []byte(commit.Topic), BornTimestamp: commit.BornTimestamp}
	h.Properties = message.PropertyRemove(nil, commit.Properties, message.PropertyTransactionPrepared, message.PropertyUniqKey, message.PropertyKeys)
	if id != "" {
		h.Properties = message.PropertyAppend(h.Properties, message.PropertyUniqKey, id)
	}
	var ext remoting.ExtWriter
	h.EncodeV2(&ext)
	send := &request{From: r.From}
	return send, remoting.Decode(remoting.AppendRequest(nil, remoting.SendMessageV2, 1, 0, &ext, []byte("0")), &send.command)
}

// endElsewhere forwards the end of a transaction that is unknown here to the other groups. A producer sends the end where
// it sent the half message, which may have gone on to the key's home. Only the home accepts the request.
func (s *Service) endElsewhere(ctx context.Context, r *request) (*remoting.Command, error) {
	groups := s.opts.Members.All()
	for group := range s.opts.Peers.Route(ctx, message.TopicTimer).Others { // a deleted topic has no members
		groups[group] = true
	}
	ended := make(chan *remoting.Command, len(groups))
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for group := range groups {
		asking.Go(func() {
			answer, _ := s.forward(ctx, group, r) // a group that misses the end checks with the producer
			ended <- answer
		})
	}
	for range groups {
		// With TopicNotExist, the home has parked the message.
		if answer := <-ended; answer != nil && (answer.Code == remoting.Success || answer.Code == remoting.TopicNotExist) {
			return answer, nil
		}
	}
	return s.opts.Begin(&r.command, r.From)(ctx)
}
