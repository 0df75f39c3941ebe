package operations

import (
	"context"
	"fmt"
	"time"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/fault"
)

// Optional returns a Control as Methods, an interface with methods that another program's Control may lack.
func Optional[Methods any](c Control) (Methods, error) {
	methods, has := c.(Methods)
	if !has {
		return methods, fmt.Errorf("a method of this Control: %w", control.ErrNotFound)
	}
	return methods, nil
}

// Control is one server as operations and the test API use it. Package control describes the methods. Other programs
// implement Control for package testapi, so it must get no more methods. A new operation uses Target.Broker.
type Control interface {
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
