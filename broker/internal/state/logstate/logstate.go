package logstate

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// A Name identifies a value, and is the ID of the value's queue.
type Name int32

// The values.
const (
	Members Name = iota
	Outbox
	Inbox
	Drain
	Expiring
)

// renewMs is the age at which a value is written again, so that the value does not pin old log files.
const renewMs = 30 * 60_000

// A Log is safe for concurrent use.
type Log struct {
	store    *store.Store
	appender *appender.Appender
	tasks    *tasks.Group
	renewal  *tasks.Loop

	mu      sync.Mutex // orders the puts, and guards the fields below
	lastPut int64      // log offset
}

// New returns the values of a store.
func New(s *store.Store, a *appender.Appender, g *tasks.Group) *Log {
	l := &Log{store: s, appender: a, tasks: g, lastPut: -1}
	l.renewal = g.NewLoop(l.renew)
	return l
}

// Start begins to renew the values. The broker must be the master.
func (l *Log) Start() { l.renewal.Start() }

// Peek decodes the last readable value into v, and skips damaged records. Without a value, v is unchanged.
func (l *Log) Peek(name Name, v any) error {
	body, err := l.last(l.store.Queue([]byte(message.TopicCluster), int32(name)))
	if err == nil && body != nil {
		err = json.Unmarshal(body, v)
	}
	if err != nil {
		return fmt.Errorf("read queue %d of %s: %w", name, message.TopicCluster, err)
	}
	return nil
}

func (l *Log) last(q *store.ConsumeQueue) (body []byte, err error) {
	if q == nil {
		return nil, nil
	}
	var v message.View
	for at := q.Max() - 1; at >= q.Min(); at-- {
		u, unread := q.ReadUnit(at)
		if store.MayReturn(unread) {
			return nil, unread
		}
		if unread != nil {
			continue
		}
		err = l.store.With(u.CommitLogOffset, u.Size, &v, func() { body = slices.Clone(v.Body) })
		if err == nil || store.MayReturn(err) {
			break
		}
	}
	return body, err
}

// Load is Peek after Settle. A new master may have records that no slave has confirmed yet.
func (l *Log) Load(ctx context.Context, name Name, v any) error {
	if err := l.Settle(ctx); err != nil {
		return err
	}
	return l.Peek(name, v)
}

// Put appends a value and does not wait.
func (l *Log) Put(name Name, v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lastPut < 0 {
		defer l.renewal.Wake()
	}
	return l.put(int32(name), body)
}

func (l *Log) put(queueID int32, body []byte) error {
	rec := message.Record{Topic: message.TopicCluster, QueueID: queueID, Body: body, BornTimestamp: l.tasks.Clock.NowMillis()}
	res, _, err := l.appender.Put(&rec, appender.FromScheduler, nil)
	if err == nil {
		l.lastPut = res.CommitLogOffset
	}
	return err
}

// Save is Put and Sync.
func (l *Log) Save(ctx context.Context, name Name, v any) error {
	if err := l.Put(name, v); err != nil {
		return err
	}
	return l.Sync(ctx)
}

// Settle waits until all records so far are published. Every slave that a send waits for then has these records.
func (l *Log) Settle(ctx context.Context) error {
	return l.store.AwaitPublished(ctx, l.store.MaxCommitLogOffset())
}

// Sync is Settle, and also waits for the disk. What this group tells another group must survive a power cut.
func (l *Log) Sync(ctx context.Context) error {
	if err := l.Settle(ctx); err != nil {
		return err
	}
	return l.store.Flush()
}

// Pinned returns the log offset of the oldest value.
func (l *Log) Pinned() (offset int64, ok bool) {
	for _, q := range l.store.Queues(message.TopicCluster) {
		if u, found := q.Unit(q.Max() - 1); found && (!ok || u.CommitLogOffset < offset) {
			offset, ok = u.CommitLogOffset, true
		}
	}
	return offset, ok
}

// renew writes old values again. After a failure the old record stays pinned.
func (l *Log) renew(context.Context) (pauseMs int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	queues := l.store.Queues(message.TopicCluster)
	if len(queues) == 0 && l.lastPut < 0 {
		return tasks.Idle
	}
	if l.unpublished() {
		return 1000
	}
	for _, q := range queues {
		stored, ok := l.store.StoreTimestamp(q, q.Max()-1)
		if !ok || l.tasks.Clock.NowMillis()-stored < renewMs {
			continue
		}
		if body, err := l.last(q); err != nil || l.put(q.QueueID(), body) != nil {
			break
		}
	}
	return renewMs
}

// unpublished reports whether the log may hold a value that is not readable yet.
func (l *Log) unpublished() bool {
	if l.lastPut < 0 {
		return l.store.Published() < l.store.MaxCommitLogOffset()
	}
	return l.store.Published() <= l.lastPut
}
