package placement

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/wheelmq/wheelmq/broker/internal/cluster/peers"
	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// placeCancel stores a send with TIMER_DEL_UNIQKEY at every group of its topic, because an ID does not tell where its message is.
func (s *Service) placeCancel(ex *remoting.Exchange, name string, storeHere remoting.Handler) error {
	alone := len(s.opts.Members.Of(name)) == 0 && !s.opts.Transfer.Moved() && s.opts.Peers.Alone(name)
	if alone && !s.opts.Recalls.CancelsMayMiss() {
		return storeHere(ex)
	}
	err := s.later(ex, "", func(ctx context.Context, r *request) (*remoting.Command, error) {
		answer, err := s.opts.Begin(&r.command, r.From)(ctx)
		if err != nil || refusal(answer) != nil {
			return answer, err
		}
		return answer, s.completeCancel(ctx, r, name)
	})
	if err != nil && ex.Req.IsOneway() { // no client will repeat the cancel
		return storeHere(ex)
	}
	return err
}

// completeCancel reaches the messages that a cancel which is stored here does not.
func (s *Service) completeCancel(ctx context.Context, r *request, name string) error {
	// Either may use up the time, so neither waits for the other.
	here := &request{command: r.command}
	steps := []func() error{func() error { return s.cancelAtOthers(ctx, r, name) }, func() error { return s.cancelRescheduled(ctx, here) }}
	return cmp.Or(tasks.Map(steps, func(step func() error) error { return step() })...)
}

// cancelRescheduled removes the message of a cancel from the time to which this group has rescheduled it. The searches take
// turns, or those of a burst would all time out together.
func (s *Service) cancelRescheduled(ctx context.Context, r *request) error {
	if !s.opts.Recalls.CancelsMayMiss() {
		return nil
	}
	if r.command.IsOneway() { // no client waits for it, or repeats it
		ctx = s.opts.Tasks.Context()
	}
	var h remoting.SendMessageRequest
	if err := h.Decode(&r.command.Ext); err != nil {
		return err
	}
	id := message.PropertyText(h.Properties, message.PropertyTimerDelUniqKey)
	err := s.searching.Lock(ctx)
	if err == nil {
		defer s.searching.Unlock()
		err = s.opts.Recalls.CancelRescheduled(ctx, string(h.Topic), id)
	}
	// A missing index would fail every cancel for days, and keep the transactions that cancel from committing.
	if err != nil && !errors.Is(err, store.ErrIndexDisabled) {
		return remoting.Errorf(remoting.ServiceNotAvailable, "cannot tell whether the cancellation has reached a rescheduled message: %v", err)
	}
	return nil
}

// cancelAtOthers tells all groups at once, or a silent group would use up the time of the others.
func (s *Service) cancelAtOthers(ctx context.Context, r *request, name string) error {
	groups, err := s.opts.Transfer.Receivers(ctx)
	groups = slices.Concat(groups, s.opts.Members.Of(name), s.opts.Peers.Listed(ctx, name, s.opts.Tasks.Clock.NowMillis()))
	slices.Sort(groups)
	r.Via = []string{s.opts.Peers.Self}
	failures := tasks.Map(slices.Compact(groups), func(group string) error { return s.cancelAt(ctx, group, r, name) })
	return cmp.Or(err, cmp.Or(failures...))
}

// cancelAt passes over a group that would refuse every repetition too.
func (s *Service) cancelAt(ctx context.Context, group string, r *request, name string) error {
	answer, err := s.tell(ctx, group, r)
	switch {
	case errors.Is(err, peers.ErrStranger) && !slices.Contains(s.opts.Members.Of(name), group):
		if _, warned := s.strangers.LoadOrStore(group, true); !warned {
			s.opts.Log.WithError(err).Warn("cancellations with TIMER_DEL_UNIQKEY are not forwarded to this broker group")
		}
		return nil
	case err != nil:
		return remoting.Errorf(remoting.ServiceNotAvailable, "the message may be pending at %v", err)
	case answer == nil, answer.Code == remoting.MessageIllegal, answer.Remark == timer.NotEnabled.Remark:
		return nil // no such timer can wait there
	}
	return refusal(answer)
}
