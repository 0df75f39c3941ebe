package operations

import (
	"context"
	"time"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/attribute"
	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/fault"
)

// Control is one server as operations and the test API use it. Package control describes the methods. Control is an
// interface because package testapi takes another program's implementation. A new operation uses Target.Broker instead.
type Control interface {
	ReleasedControl
	Broker() *broker.Broker
	PutTopic(ctx context.Context, name string, queues int, messageType string) (control.ChangedTopic, error)
	PutGroup(ctx context.Context, name string, maxRetry *int32, ordered *bool) (retries int32, err error)
	Attributes(ctx context.Context, of control.Owner) ([]attribute.Setting, error)
	SetAttributes(ctx context.Context, of control.Owner, values attribute.Values) error
	Purge(ctx context.Context, p control.Purge) (control.Purged, error)
	ListParked(ctx context.Context, after string, limit int) (control.ParkedPage, error)
	SweepPending(ctx context.Context, topic string, visit func(control.Pending) error) (unread int64, err error)
	ResendFrom(ctx context.Context, id, topic, group, user string) (control.Resent, error)
	HoldMoves(ctx context.Context, change control.Change) error
	StartJobAs(ctx context.Context, id int64, change control.Change, user string) (control.Job, error)
	UndoJobAs(ctx context.Context, undoID, id int64, user string) (control.Job, error)
	Scrub() (broker.ScrubStatus, error)
	StartScrub() (broker.ScrubStatus, error)
}

// ReleasedControl has the methods of testapi.Control, and must get no others.
type ReleasedControl interface {
	Replication() (replica.Status, error)
	Promote(ctx context.Context, change replica.Change) (replica.Status, error)
	Demote(ctx context.Context, change replica.Change) (replica.Status, error)

	Clock() (control.ClockState, error)
	Advance(ctx context.Context, d time.Duration) (control.Moved, error)
	AdvanceToNext(ctx context.Context) (control.Moved, error)
	AdvanceUntil(ctx context.Context, cond func() (bool, error), limit time.Duration) (control.Moved, error)
	Holds(until control.Until) (bool, error)
	SetAutoSkip(on bool) error

	CreateTypedTopic(ctx context.Context, name string, queues int, messageType string) error
	CreateOrderedGroup(ctx context.Context, name string, maxRetry int) error
	CreateGroup(ctx context.Context, name string, maxRetry int) error
	ListPending(ctx context.Context, f control.PendingFilter) (control.PendingPage, error)
	CountPending(ctx context.Context, f control.PendingFilter, step time.Duration) ([]control.PendingCount, error)
	CancelPending(ctx context.Context, id string) error
	FireNow(ctx context.Context, id string) error
	Reschedule(ctx context.Context, id string, at time.Time) (string, error)
	Parked(ctx context.Context, limit int) (list []control.Parked, total int64, err error)
	Redrive(ctx context.Context, id string) error
	DropParked(ctx context.Context, id string) error
	Messages(topic string) ([]control.Message, error)
	Topics() []string
	Groups() []string
	Produce(ctx context.Context, p control.Produce) (control.Produced, error)
	Lag(group, topic string) (control.Lag, error)
	Consumed(ctx context.Context, group string) (int64, error)

	Histogram(ctx context.Context, q control.HistogramQuery) (control.Histogram, error)
	Lateness(q control.HistogramQuery) (control.Lateness, error)
	DeadLetterGroups() ([]control.DeadLetterGroup, error)
	DeadLetters(ctx context.Context, group string, s control.Selection, after string, limit int) (control.DeadLetterPage, error)
	Resend(ctx context.Context, id, group, user string) (control.Resent, error)
	Preview(ctx context.Context, change control.Change) (control.Preview, error)
	StartJob(ctx context.Context, change control.Change, user string) (control.Job, error)
	Jobs() ([]control.Job, error)
	Job(id int64) (control.Job, error)
	StopJob(ctx context.Context, id int64, user string) (control.Job, error)
	ResumeJob(ctx context.Context, id, rate int64, user string) (control.Job, error)
	UndoJob(ctx context.Context, id int64, user string) (control.Job, error)

	NamedTimers(ctx context.Context, f control.NamedFilter) (control.NamedPage, error)
	PauseNamed(ctx context.Context, topic, key string) (control.NamedTimer, error)
	ResumeNamed(ctx context.Context, topic, key string) (control.NamedTimer, error)
	ChangeNamed(ctx context.Context, topic, key string, to control.NamedChange) (control.NamedTimer, error)
	EndNamed(ctx context.Context, topic, key string) error

	AddFault(rule fault.Rule) (*fault.Fault, error)
	Faults() []*fault.Fault
	Fault(id string) (*fault.Fault, error)

	Differences() []control.Difference
	Exchanges() []control.Exchange

	Restart(ctx context.Context) error
	Kill(ctx context.Context) error
	Reset(ctx context.Context) error
	Snapshot(ctx context.Context, name string) error
	Restore(ctx context.Context, name string) error
	Snapshots() []string
}
