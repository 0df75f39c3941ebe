package placement

import (
	"context"

	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

func (s *Service) undelayed(h *remoting.SendMessageRequest) bool {
	return s.opts.Undelayed(h.Properties, h.BornTimestamp)
}

// sendUndelayed serves a send with a key and no delay. The message stays in the queue that its producer has chosen, in order
// with the others, and the key's home gets a cancel.
func (s *Service) sendUndelayed(ctx context.Context, r *request, name, key string) (*remoting.Command, error) {
	_, answer, err := s.storeIfHome(ctx, r, name, key)
	if err != nil || answer != nil {
		return answer, err
	}
	if !s.mayBeDuplicate(r, name) {
		// The cancel comes first, or each retry would store the message again while the home is down.
		if err := s.cancelAtHome(ctx, r, name, key); err != nil {
			return nil, err
		}
		return s.opts.Begin(&r.command, r.From)(ctx)
	}
	// A duplicate must cancel nothing.
	if answer, err = s.opts.Begin(&r.command, r.From)(ctx); err != nil || !storedAnew(answer) {
		return answer, err
	}
	if err := s.cancelAtHome(ctx, r, name, key); err != nil {
		const text = "a message without a delay is stored, but the pending one with its key may remain"
		s.opts.Log.WithError(err).WithField("topic", name).WithField("key", key).Warn(text)
		return nil, remoting.Errorf(remoting.SystemError, "%s: %v", text, err)
	}
	return answer, nil
}

func (s *Service) mayBeDuplicate(r *request, name string) bool {
	var h remoting.SendMessageRequest
	if h.Decode(&r.command.Ext) == nil && property(h.Properties, message.PropertyDedupKey) != "" {
		return true
	}
	config := s.opts.Topics.GetString(name)
	return config != nil && topic.DedupsRetries(config)
}

func (s *Service) cancelAtHome(ctx context.Context, r *request, name, key string) error {
	cancel, err := r.cancelOf(key)
	if err != nil {
		return err
	}
	answer, err := s.sendHome(ctx, cancel, name, key)
	if err == nil && !storedAnew(answer) {
		return &remoting.Error{Code: answer.Code, Remark: answer.Remark}
	}
	return err
}

func storedAnew(answer *remoting.Command) bool {
	_, stored := answer.Ext.Get("msgId")
	_, duplicate := answer.Ext.Get(remoting.FieldDuplicates)
	return stored && !duplicate
}

// cancelOf returns a send to the same topic that only cancels a key.
func (r *request) cancelOf(key string) (*request, error) {
	props := message.PropertyAppend(nil, message.PropertyTimerKey, key)
	props = message.PropertyAppend(props, message.PropertyTimerCancel, "true")
	command := r.command
	command.Ext, command.Body = remoting.Fields{}, []byte("0")
	for _, f := range r.command.Ext.All() {
		if name := string(f.Key); name == "i" || name == "properties" {
			f.Value = props
		}
		command.Ext.Add(f.Key, f.Value)
	}
	cancel := &request{From: r.From}
	return cancel, remoting.Decode(remoting.AppendCommand(nil, &command), &cancel.command)
}
