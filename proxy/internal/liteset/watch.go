package liteset

import (
	"context"
	"time"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/proxy/backend"
	"github.com/wheelmq/wheelmq/remoting"
)

// A simple consumer receives from all brokers in one call. Pops at all of them would take more than the call can
// deliver, so the set waits with one notification at each broker, and the call pops where there is something.
const (
	watchTime = 15 * time.Second
	// quietPause is the least time between notifications that fail or report nothing.
	quietPause = time.Second
	// falseAlarmPause follows a notification after which the pop found nothing. RocketMQ 5.5.0 answers for the parent.
	falseAlarmPause = 200 * time.Millisecond
)

type watchState uint8

const (
	unwatched watchState = iota // the broker may have messages
	watched                     // a notification waits there
	announced                   // the broker has said that it has messages
)

// Next returns one of the brokers that may have a message for the client, in turn. It returns nil if there is none
// before ctx ends. The caller pops there and calls Popped.
func (s *Set) Next(ctx context.Context, brokers []backend.Broker) backend.Broker {
	for {
		broker, woken := s.pick(brokers)
		if broker != nil {
			return broker
		}
		select {
		case <-woken:
		case <-ctx.Done():
			return nil
		}
	}
}

func (s *Set) pick(brokers []backend.Broker) (backend.Broker, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for range brokers {
		s.next = (s.next + 1) % len(brokers)
		switch at := s.copyAt(brokers[s.next]); {
		case at.watch == watched:
		case at.failing: // a pop there would keep the call from the others
			s.startWatch(at)
		default:
			return at.broker, nil
		}
	}
	return nil, s.woken
}

// Popped notes whether the pop that followed Next has found messages, or how it has failed.
func (s *Set) Popped(broker backend.Broker, found bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch at := s.copyAt(broker); {
	case at.watch == watched:
	case found:
		at.watch = unwatched
	default:
		at.failing = err != nil && !refused(err)
		s.startWatch(at)
	}
}

// startWatch is called with s.mu held.
func (s *Set) startWatch(at *brokerCopy) {
	falseAlarm := at.watch == announced
	at.watch = watched
	s.background(func(ctx context.Context) {
		if falseAlarm {
			tasks.Pause(ctx, falseAlarmPause)
		}
		started := time.Now()
		found, err := s.awaitMessage(ctx, at.broker)
		state := announced
		if !found {
			state = unwatched
			tasks.Pause(ctx, quietPause-time.Since(started))
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		at.watch, at.failing = state, err != nil && !refused(err)
		close(s.woken)
		s.woken = make(chan struct{})
	})
}

func (s *Set) awaitMessage(ctx context.Context, broker backend.Broker) (found bool, err error) {
	if err := s.Prepare(ctx, broker, false); err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, watchTime+requestTimeout)
	defer cancel()
	r := backend.NewRequest(s.opts.Client, remoting.Notification, &remoting.NotificationRequest{
		ConsumerGroup: []byte(s.opts.Group), Topic: []byte(s.opts.Topic), QueueID: -1, PollTime: watchTime.Milliseconds(),
		BornTime: time.Now().UnixMilli(), IsLiteConsumer: true, ClientID: []byte(s.opts.ClientID), RepeatsSet: true,
	})
	defer r.Free()
	r.Poll, r.Topic = watchTime, s.opts.Topic
	switch err := r.Do(ctx, broker); {
	case backend.HasCode(err, remoting.SubscriptionNotExist):
		return true, nil // the pop repeats the set
	case err != nil:
		return false, err
	}
	return string(r.Field("hasMsg")) == "true", nil
}
