package bulk_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/broker/bulk"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/wheelmqtest"
)

// rig is a whole server.
type rig struct {
	*wheelmqtest.Broker
	t *testing.T
	c *control.Control
}

var virtual = wheelmqtest.VirtualClock(time.Date(2030, 1, 1, 10, 20, 30, 0, time.UTC))

func TestMain(m *testing.M) {
	fixture.CollectRarely()
	m.Run()
}

func newRig(t *testing.T, opts ...wheelmqtest.Option) *rig {
	return startRig(t, opts...)
}

func startRig(t *testing.T, opts ...wheelmqtest.Option) *rig {
	mq := wheelmqtest.Start(t, opts...)
	return &rig{mq, t, mq.Control()}
}

func (r *rig) job(j control.Job, err error) control.Job {
	r.t.Helper()
	require.NoError(r.t, err)
	return j
}

func (r *rig) start(c control.Change) control.Job {
	r.t.Helper()
	return r.job(r.c.StartJob(r.t.Context(), c, "test"))
}

func (r *rig) undo(j control.Job) control.Job {
	r.t.Helper()
	return r.job(r.c.UndoJob(r.t.Context(), j.ID, "test"))
}

// reach waits until a job has changed n messages or has ended.
func (r *rig) reach(j control.Job, n int64) control.Job {
	r.t.Helper()
	await.Until(r.t, "the job's progress", func() bool {
		j = r.job(r.c.Job(j.ID))
		return j.Changed >= n || j.State != bulk.Running
	})
	return j
}

// finish waits for a job, which must change exactly n messages.
func (r *rig) finish(j control.Job, n int) control.Job {
	r.t.Helper()
	j = r.reach(j, 1<<62)
	require.True(r.t, j.State == bulk.Done && j.Changed == int64(n) && j.Skipped == j.Total-j.Changed, "%+v, want %d changed", j, n)
	return j
}

// interrupt takes a slow job through power cuts, a restart and a stop, and resumes it at full speed.
func (r *rig) interrupt(j control.Job) control.Job {
	r.t.Helper()
	killAfterFlush := func() { // the job's records survive, its progress does not
		require.NoError(r.t, r.c.Broker().Save())
		r.Kill()
	}
	for _, end := range []func(){killAfterFlush, r.Kill, r.Restart, killAfterFlush} {
		j = r.reach(j, r.job(r.c.Job(j.ID)).Changed+2)
		end()
	}
	j = r.job(r.c.StopJob(r.t.Context(), j.ID, "test"))
	r.Kill()
	after := r.job(r.c.Job(j.ID))
	require.True(r.t, after.State == bulk.Stopped && after.Changed == j.Changed, "stopped as %+v, after a kill %+v", j, after)
	return r.job(r.c.ResumeJob(r.t.Context(), j.ID, 1e9, "test"))
}

// once checks that a topic holds the bodies 0 to n-1, each once.
func (r *rig) once(topic string, n int) {
	r.t.Helper()
	list, seen := r.WaitMessages(topic, n, await.Patience), make(map[string]int)
	for _, m := range list {
		seen[string(m.Body)]++
	}
	for i := range n {
		got := seen[strconv.Itoa(i)]
		require.True(r.t, got == 1 && len(list) == n, "%s has %d messages, number %d %d times; want %d, each once", topic, len(list), i, got, n)
	}
}

func timed(topic string, number int, delayMs int64) control.Produce {
	return control.Produce{
		Topic: topic, Body: []byte(strconv.Itoa(number)),
		Properties: map[string]string{"TIMER_DELAY_MS": strconv.FormatInt(delayMs, 10)},
	}
}
