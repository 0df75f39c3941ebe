package placement

import (
	"context"
	"strconv"

	"github.com/wheelmq/wheelmq/internal/model/author"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

func (s *Service) undelayed(h *remoting.SendMessageRequest) bool {
	return s.opts.Undelayed(h.Properties, h.BornTimestamp)
}

// sendKeyed serves a send whose key has a home. A message without a delay stays with the other messages of its queue, and
// the home gets only a cancel. If the message's dedup key has a home too, the message itself goes to the home.
func (s *Service) sendKeyed(ctx context.Context, r *request, name, key string) (*remoting.Command, error) {
	var h remoting.SendMessageRequest
	if err := h.Decode(&r.command.Ext); err != nil {
		return nil, err
	}
	if !s.undelayed(&h) || isHalf(&h) || isBatch(&h, r.command.Code) || s.dedupKey(name, h.Properties) != "" {
		return s.sendHome(ctx, r, name, key)
	}
	if _, answer, err := s.storeIfHome(ctx, r, name, key); err != nil || answer != nil {
		return answer, err
	}
	// The cancel comes first, or it could hit the timer that the message's consumer sets next.
	if err := s.cancelAtHome(ctx, r, name, key); err != nil {
		return nil, err
	}
	if s.Draining() {
		r.Cancelled = true
		return s.sendAway(ctx, r, name, strconv.Itoa(int(h.QueueID)))
	}
	return s.opts.Begin(&r.command, r.From)(ctx)
}

func (s *Service) cancelAtHome(ctx context.Context, r *request, name, key string) error {
	cancel, err := r.asCancel()
	if err != nil {
		return err
	}
	answer, err := s.sendHome(ctx, cancel, name, key)
	if err != nil {
		return err
	}
	return refusal(answer)
}

// refusal returns the answer to a send as an error, or nil if the message is stored.
func refusal(answer *remoting.Command) error {
	if _, stored := answer.Ext.Get("msgId"); !stored {
		return &remoting.Error{Code: answer.Code, Remark: answer.Remark}
	}
	return nil
}

// asCancel returns a send that cancels the key of r. The cancel keeps the content of r, so the home refuses the cancel if
// the message is illegal, and drops the cancel if the message is a duplicate.
func (r *request) asCancel() (*request, error) {
	command := r.command
	command.Ext = remoting.Fields{}
	for _, f := range r.command.Ext.All() {
		if name := string(f.Key); name == "i" || name == "properties" {
			f.Value = cancelProperties(f.Value)
		}
		command.Ext.Add(f.Key, f.Value)
	}
	cancel := &request{From: r.From}
	return cancel, remoting.Decode(remoting.AppendCommand(nil, &command), &cancel.command)
}

// cancelProperties changes the ID and leaves the keys out, so that a search for the message does not find the cancel.
func cancelProperties(sent []byte) []byte {
	props := message.PropertyRemove(nil, sent, message.PropertyUniqKey, message.PropertyKeys, message.PropertyTimerCancel)
	if id := message.PropertyText(sent, message.PropertyUniqKey); id != "" {
		props = message.PropertyAppend(props, message.PropertyUniqKey, id+author.CancelSuffix)
	}
	return message.PropertyAppend(props, message.PropertyTimerCancel, "true")
}
