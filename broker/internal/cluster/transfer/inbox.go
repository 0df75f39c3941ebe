package transfer

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"runtime"
	"strings"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/delayed"
	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/internal/consume/copies"
	"github.com/wheelmq/wheelmq/broker/internal/state/logstate"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/model/property"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
)

// yieldEvery is the number of messages after which the inbox yields the CPU to the delivery loops.
const yieldEvery = 128

type inboxState struct {
	Streams map[string]position `json:"streams,omitempty"`
	// Receiving is the stream of an unfinished batch, whose messages lie after the log offset Batch.
	Receiving string `json:"receiving,omitempty"`
	Batch     int64  `json:"batch,omitempty"`
}

type inbox struct {
	lock    tasks.Lock // guards the fields below
	state   *inboxState
	unsaved bool // the log lacks a change of state
}

func (s *Service) maintainInbox(ctx context.Context) error {
	if err := s.inbox.lock.Lock(ctx); err != nil {
		return err
	}
	defer s.inbox.lock.Unlock()
	if err := s.loadInbox(ctx); err != nil {
		return err
	}
	return dropDeleted(s, logstate.Inbox, "streams", s.inbox.state.Streams)
}

// loadInbox reads the state, and finds out how far an unfinished batch got. The caller holds the lock.
func (s *Service) loadInbox(ctx context.Context) error {
	if s.inbox.state != nil {
		return nil
	}
	state := &inboxState{Streams: make(map[string]position)}
	if err := s.opts.State.Load(ctx, logstate.Inbox, state); err != nil {
		return err
	}
	if state.Receiving != "" {
		at := state.Streams[state.Receiving]
		if err := s.opts.Store.Scan(state.Batch, func(v *message.View) error {
			if batch, source, ok := parseArrived(v.Properties); ok && batch == state.Batch && !at.covers(source) {
				at.pass(source)
			}
			return nil
		}); err != nil {
			s.opts.Log.WithError(err).Error("cannot read the commit log; messages from another broker group may be stored twice")
		}
		state.Streams[state.Receiving] = at
		state.Receiving, state.Batch = "", 0
		if err := s.opts.State.Put(logstate.Inbox, state); err != nil {
			return err
		}
	}
	s.inbox.state = state
	return nil
}

// receive stores the new records of a batch, and returns when all are durable.
func (s *Service) receive(ctx context.Context, b *batch, records []byte) (none struct{}, err error) {
	if err := errors.Join(s.opts.Timers.Enabled(), s.opts.Store.Appendable()); err != nil || len(records) == 0 {
		return none, err
	}
	if b.Stream == "" {
		return none, errors.New("the batch names no stream")
	}
	if err := s.inbox.lock.Lock(ctx); err != nil {
		return none, err
	}
	defer s.inbox.lock.Unlock()
	if err := s.loadInbox(ctx); err != nil {
		return none, err
	}
	state := s.inbox.state
	state.Receiving, state.Batch = b.Stream, s.opts.Store.MaxCommitLogOffset()
	if err := s.saveInbox(b.Stream); err != nil {
		return none, err
	}
	err = s.storeAll(ctx, b, records)
	state.Receiving, state.Batch = "", 0
	return none, errors.Join(err, s.saveInbox(b.Stream), s.opts.State.Sync(ctx))
}

// saveInbox logs the state after a change of one stream. A stream of dead letters is patched, because there may be
// thousands. Other streams are written whole, so a release that reads no patch stores no pending message twice.
// The caller holds the lock.
func (s *Service) saveInbox(stream string) (err error) {
	state := s.inbox.state
	if s.inbox.unsaved || deadLetterTopic(stream) == "" {
		err = s.opts.State.Put(logstate.Inbox, state)
	} else {
		streams := logstate.Rows{stream: state.Streams[stream]}
		err = s.opts.State.Patch(logstate.Inbox, logstate.Rows{"streams": streams, "receiving": state.Receiving, "batch": state.Batch})
	}
	s.inbox.unsaved = err != nil
	return err
}

// deadLetterTopic returns the dead-letter topic in the name of a stream or a Queue, or "".
func deadLetterTopic(name string) string {
	for word := range strings.FieldsSeq(name) {
		if found, _, ok := strings.Cut(word, "@"); ok && topicname.IsDeadLetter(found) {
			return found
		}
	}
	return ""
}

func (s *Service) storeAll(ctx context.Context, b *batch, records []byte) error {
	state := s.inbox.state
	at := state.Streams[b.Stream]
	defer func() { state.Streams[b.Stream] = at }()
	var tag []byte
	for n := 1; len(records) > 0; n++ {
		v, err := message.ParseVerify(records)
		if err != nil {
			return fmt.Errorf("record %d of the batch: %w", n, err)
		}
		records = records[v.Size:]
		source := position{v.CommitLogOffset, v.StoreTimestamp}
		if at.covers(source) {
			continue
		}
		tag = appendArrived(tag[:0], state.Batch, source)
		if err := s.storeOne(ctx, b, &v, tag); err != nil {
			return err
		}
		at.pass(source)
		s.received.Add(1)
		if n%yieldEvery == 0 {
			runtime.Gosched()
		}
	}
	return nil
}

func (s *Service) storeOne(ctx context.Context, b *batch, v *message.View, tag []byte) error {
	// The record must not pass for the commit of a transaction of this store.
	v.SysFlag &^= message.SysFlagTransactionMask
	v.StoreHost = netip.AddrPort{} // the store fills in this broker's address
	switch name := string(v.Topic); {
	case name == message.TopicTimer:
		return s.storePending(ctx, b, v, tag)
	case name == message.TopicParked:
		return s.put(v, name, tag)
	case topicname.IsDeadLetter(name):
		if err := s.ensureTopic(name); err != nil {
			return err
		}
		return s.put(v, name, tag)
	default:
		return fmt.Errorf("messages of topic %q cannot be moved", name)
	}
}

func (s *Service) storePending(ctx context.Context, b *batch, v *message.View, tag []byte) error {
	_, at, ok := parseLeft(v.Properties)
	if !ok {
		return fmt.Errorf("the timer record at %d has not left its broker", v.CommitLogOffset)
	}
	if reason := b.Orphans[v.CommitLogOffset]; reason != "" {
		rec, err := due.Real(v, v.CommitLogOffset)
		if err != nil {
			return err
		}
		rec.Properties = tagged(rec.Properties, tag)
		return s.opts.Park.Park(&rec, "timer", reason)
	}
	if target := delayed.Topic(v); s.opts.Topics.Get(target) == nil {
		if err := s.ensureTopic(string(target)); err != nil {
			return err
		}
	}
	return s.opts.Timers.Adopt(ctx, v, at, b.WallOffsetMs-clock.WallOffsetMillis(s.opts.Clock), tag)
}

// ensureTopic creates a consumer group's retry or dead-letter topic, and no other topic. A message whose topic is still
// missing at the due time is parked.
func (s *Service) ensureTopic(name string) error {
	if _, derived := topic.GroupOf(name); !derived {
		return nil
	}
	if err := topic.ValidateName(name); err != nil {
		return err
	}
	if s.opts.Topics.CreateRetry(name, 1, topic.PermRead|topic.PermWrite) == nil {
		return fmt.Errorf("cannot create topic %q", name)
	}
	return nil
}

func (s *Service) put(v *message.View, name string, tag []byte) error {
	rec := v.RecordFor(name, 0, tagged(v.Properties, tag))
	_, _, err := s.opts.Appender.Put(&rec, appender.FromScheduler, nil)
	return err
}

// tagged removes the properties that refer to the source's store, and adds the tag if there is room.
func tagged(props, tag []byte) []byte {
	props = copies.Properties(nil, props, property.TransferLetter)
	if with := message.PropertyAppend(props, message.PropertyJob, tag); len(with) <= message.MaxPropertiesLength {
		return with
	}
	return props
}
