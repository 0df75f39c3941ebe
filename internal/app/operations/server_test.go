package operations

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store/backup"
)

type running struct{ control.Server }

func (running) Broker() *broker.Broker { return new(broker.Broker) }

var (
	failures  = []error{control.ErrInvalid, control.ErrNotFound, control.ErrTooLate, control.ErrRefused, control.ErrDown, context.DeadlineExceeded}
	fail      = defineChange("fail", func(_ context.Context, _ Target, i int) (None, error) { return None{}, failures[i] })
	hang      = Define("hang", func(ctx context.Context, _ Target, _ None) (None, error) { return <-ctx.Done(), nil })
	askAuthor = defineChange("author", func(ctx context.Context, t Target, user string) (string, error) { return t.author(user), ctx.Err() })
)

func serve(t *testing.T, wire clock.Clock) (rig.Checks, *Server, *Member) {
	c := rig.Check(t)
	noBackup := func() (*backup.Snapshot, error) { return nil, control.ErrRefused }
	s := NewServer(&Local{Backup: noBackup, Control: control.New(control.Options{Server: running{}})}, "", wire, c.Log)
	t.Cleanup(s.Close)
	return c, s, &Member{Addr: rig.Listen(t, s.Handle), cluster: &Cluster{Client: newClient(t)}}
}

func TestServer_PassesErrorsOn(t *testing.T) {
	c, s, m := serve(t, clock.NewVirtual(0))
	for i, want := range failures {
		assert.ErrorIs(t, rig.Err(fail.On(t.Context(), m, i)), want)
	}
	c.Says(shown(fail.On(t.Context(), m, -1)), "fail panicked")
	c.Says(shown(Operation[string, None]{name: "fail"}.On(t.Context(), m, "text")), "the input of fail")
	c.Says(shown(Operation[None, None]{name: "future"}.On(t.Context(), m, None{})), "an older WheelMQ")
	c.Is(shown(askAuthor.On(t.Context(), m, "ann")), "ann via "+rig.Host.String())
	c.Is(c.Logged("operations request"), 1)
	c.Must(rig.Err(askAuthor.run(rig.Ended(), Target{}, "")))
	assert.ErrorIs(t, rig.Err(m.Backup(t.Context(), nil)), control.ErrRefused)
	s.Close()
	c.Says(shown(fail.On(t.Context(), m, 0)), "stopping")
}

func TestServer_BoundsItsTasksAndEndsAbandonedOnes(t *testing.T) {
	wire := clock.NewVirtual(0)
	c, s, _ := serve(t, wire)
	ask := func(code int32, r request) error {
		return s.Handle(rig.Exchange(remoting.Command{Code: code, Body: rig.Made(json.Marshal(r))}))
	}
	tasks := func() []string {
		s.mu.Lock()
		defer s.mu.Unlock()
		return slices.Collect(maps.Keys(s.tasks))
	}
	for range maxTasks {
		c.Must(ask(remoting.Operate, request{Operation: hang.name, Input: []byte("{}")}))
	}
	c.Says(ask(remoting.Operate, request{Operation: hang.name}), "256 operations are running")
	c.Says(ask(remoting.Operate, request{Task: "unknown"}), "has ended")
	c.Says(ask(remoting.ReadBackup, request{Task: tasks()[0]}), "has ended")
	c.Must(ask(remoting.Operate, request{Task: tasks()[0], Cancel: true}))
	await.Until(t, "the end of the cancelled task", func() bool { return len(tasks()) == maxTasks-1 })
	await.Until(t, "the end of the others", func() bool {
		wire.Set(wire.NowMillis() + abandonMs)
		return len(tasks()) == 0
	})
}

func TestOperation_OutlastsItsRequestsAndEndsWithItsSender(t *testing.T) {
	_, s, m := serve(t, clock.Real{})
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	var requests, cancels atomic.Int64
	m.Addr = rig.Listen(t, func(ex *remoting.Exchange) error {
		if requests.Add(1) == 3 {
			leave()
		}
		cancels.Add(int64(bytes.Count(ex.Req.Body, []byte(`"cancel":true`))))
		return s.Handle(ex)
	})
	assert.ErrorIs(t, rig.Err(hang.On(ctx, m, None{})), context.Canceled)
	assert.Equal(t, cancels.Load(), 1)
	read := task{ctx: ctx, cancel: leave, asked: make(chan struct{}, 1)}
	s.answer(rig.Exchange(remoting.Command{}).Defer(), "", &read)
	assert.Equal(t, len(read.asked), 1, "a read puts the expiry off")
}
