package tasks_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestAnswer_KeepsOrderAndRefusesBeyondItsLimitAndAfterClose(t *testing.T) {
	c, g := rig.Check(t), tasks.New(clock.NewVirtual(1))
	var served []int
	answer := func(n, size int) error {
		return g.Answer(rig.Exchange(remoting.Command{Body: make([]byte, size)}), "key", func(ctx context.Context, _ *remoting.Reply) error {
			<-ctx.Done()
			served = append(served, n)
			return nil
		})
	}
	c.Must(answer(1, tasks.MaxBytes/4))
	c.Is(g.Crowded(), false)
	tasks.PassTurn(g, "key", make(chan struct{})) // of an earlier request
	c.Is(g.Waiting("key"), true)
	c.Must(answer(2, tasks.MaxBytes/4*3-tasks.MinBytes))
	c.Must(answer(3, 0))
	c.Is(answer(4, 0), tasks.ErrBusy)
	c.Is(g.Crowded() && g.Waiting("key"), true)
	c.Must(g.Close())
	c.Is(served, "[1 2 3]")
	c.Is(g.Idle() && !g.Waiting("key"), true)
	c.Is(answer(5, 0), tasks.ErrStopping)
	c.Is(g.Go(func(context.Context) {}), false)

	g = tasks.New(g.Clock)
	defer g.Stop()
	c.Must(g.Answer(rig.Exchange(remoting.Command{}), "", func(ctx context.Context, _ *remoting.Reply) error { return g.Sleep(ctx, 1) }))
	c.Is(g.Waiting(""), false) // requests without an order do not queue
}

func TestLock_LetsACallerGiveUp(t *testing.T) {
	c, lock := rig.Check(t), tasks.NewLock()
	c.Must(lock.Lock(t.Context()))
	c.Is(lock.Lock(rig.Ended()), context.Canceled)
}

func TestSaver_WaitsAndRepeatsAndReportsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, wire := rig.Check(t), clock.NewVirtual(0)
		g := tasks.New(wire)
		defer g.Stop()
		var writes, reports []int64
		var s *tasks.Saver
		write := func() error {
			writes = append(writes, wire.NowMillis())
			switch len(writes) {
			case 1, 2:
				return rig.ErrFailed
			case 3:
				s.Touch() // this write lacks the change
			}
			return nil
		}
		s = g.NewSaver(func() int64 { return 10 }, write, func(error) { reports = append(reports, wire.NowMillis()) })
		s.Start()
		s.Touch()
		for now := range int64(60) {
			wire.Set(now)
			synctest.Wait()
			c.Is(s.Err() != nil, now >= 10 && now < 30)
		}
		c.Must(s.Save())
		c.Is(writes, "[10 20 30 40]")
		c.Is(reports, "[10]")
	})
}

func TestLoops_KeepTheirPausesUntilTheGroupStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, wire := rig.Check(t), clock.NewVirtual(0)
		g := tasks.New(wire)
		var ticks, steps []int64
		g.Every(10, func() { ticks = append(ticks, wire.NowMillis()) })
		loop := g.NewLoop(func(context.Context) int64 {
			steps = append(steps, wire.NowMillis())
			return []int64{tasks.Idle, 5}[len(steps)%2]
		})
		loop.Start()
		for now := range int64(30) {
			wire.Set(now)
			if now == 15 {
				loop.Wake()
			}
			synctest.Wait()
		}
		g.Stop()
		c.Is(ticks, "[10 20]")
		c.Is(steps, "[0 5 15 20]")
		c.Is(tasks.Wait(g.Context(), wire, 99, nil) || tasks.Pause(g.Context(), time.Hour), false)
	})
}

func TestFailure_KeepsTheFirstUntilASuccess(t *testing.T) {
	c, f := rig.Check(t), new(tasks.Failure)
	f.Keep(rig.ErrFailed)
	f.Keep(context.Canceled)
	c.Is(f.Err(), rig.Failed)
	c.Is([]bool{f.Note(rig.ErrFailed), f.Note(nil), f.Note(rig.ErrFailed)}, "[false false true]")
}
