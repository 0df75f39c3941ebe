package tasks

import (
	"context"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestAnswer_KeepsOrderAndRefusesBeyondItsLimitAndAfterClose(t *testing.T) {
	c, g := rig.Check(t), New(clock.NewVirtual(1))
	var served []int
	answer := func(n, size int) error {
		return g.Answer(rig.Exchange(remoting.Command{Body: make([]byte, size)}), "key", func(ctx context.Context, _ *remoting.Reply) error {
			<-ctx.Done()
			served = append(served, n)
			return nil
		})
	}
	c.Must(answer(1, maxBytes/4))
	c.Is(g.Crowded(), false)
	g.passTurn("key", make(chan struct{})) // of an earlier request
	c.Is(g.Waiting("key"), true)
	c.Must(answer(2, maxBytes/4*3-minBytes))
	c.Must(answer(3, 0))
	c.Is(answer(4, 0), errBusy)
	c.Is(g.Crowded() && g.Waiting("key"), true)
	c.Must(g.Close())
	c.Is(served, "[1 2 3]")
	c.Is(g.Idle() && !g.Waiting("key"), true)
	c.Is(answer(5, 0), ErrStopping)
	c.Is(g.Go(func(context.Context) {}), false)
}

func TestLock_LetsACallerGiveUp(t *testing.T) {
	c, lock := rig.Check(t), NewLock()
	c.Must(lock.Lock(t.Context()))
	c.Is(lock.Lock(rig.Ended()), context.Canceled)
}
