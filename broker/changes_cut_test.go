package broker_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// twoQueues holds the messages of the topic T by queue.
type twoQueues [2][]string

// changeT deletes, creates or sends to the topic T, and returns what it holds then.
func (l *lab) changeT(r *rand.Rand, held twoQueues) twoQueues {
	switch n := r.IntN(6); n {
	case 0, 1:
		l.removeTopic("T")
		return twoQueues{}
	case 2:
		l.setQueues("T", 2, 2)
	default:
		body := fmt.Sprint(r.Uint32())
		l.send("T", int32(n%2), body, 0)
		held[n%2] = append(slices.Clone(held[n%2]), body)
	}
	return held
}

func (l *lab) wantQueues(held twoQueues) {
	l.t.Helper()
	for id, bodies := range held {
		var end int64
		if q := l.broker.Store().Queue([]byte("T"), int32(id)); q != nil {
			end = q.Max()
		}
		require.Equal(l.t, end, int64(len(bodies)), id)
	}
	l.want("T", slices.Concat(held[0], held[1])...)
}

// Whatever a master did in the part of its log that is cut, both brokers hold what the rest of the log says.
func TestChanges_ACutLeavesNoTraceInTheQueues(t *testing.T) {
	t.Parallel()
	for seed := range uint64(8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			p, r := newGroup(t), rand.New(rand.NewPCG(seed, 1))
			p.failover()
			var held twoQueues
			for range 10 {
				for range r.IntN(7) {
					held = p.master.changeT(r, held)
				}
				p.ship()
				for range r.IntN(5) {
					p.master.changeT(r, held)
				}
				if r.IntN(3) == 0 {
					p.locked(p.master.kill)
				}
				p.failover().wantQueues(held)
				p.slave.wantQueues(held)
				p.sync()
				if r.IntN(3) == 0 {
					p.slave.kill()
				}
				p.slave.wantQueues(held)
			}
		})
	}
}

// A slave has applied a deletion that the next master, which was forced, never had.
func TestChanges_ASlaveUndoesACutDeletion(t *testing.T) {
	p := newGroup(t)
	p.master.sendAll("T", "a", "b")
	p.sync()
	end := p.master.broker.Store().LogEnd()
	p.master.removeTopic("T")
	p.master.sendAll("T", "anew")
	p.sync()
	p.reopenFor(p.slave.broker.Store().Cut(end))
	p.slave.want("T", "a", "b")
}

func TestChanges_AFencedMasterMakesNone(t *testing.T) {
	p := newGroup(t)
	l := p.master
	l.sendAll("T", "a")
	l.broker.Store().SetFence(func() error { return errors.New("no lease") })
	reply := l.ask(remoting.UpdateAndCreateSubscriptionGroup, nil, []byte(`{"groupName":"G"}`))
	assert.Equal(t, reply.Code, remoting.ServiceNotAvailable, "a new group: code")
	// The fence may also close after a request was let in.
	if deleted, err := l.broker.Topics().Delete("T"); deleted || err == nil {
		t.Errorf("a deletion without a record: %v, %v", deleted, err)
	}
	require.True(t, l.broker.Topics().GetString("T") != nil, "T counts as deleted")
	assert.False(t, l.broker.Topics().DeletedSince([]byte("T"), 0), "T counts as deleted")
	l.configure("fileReservedTime=100")
	assert.Equal(t, l.broker.Config().FileReservedTime, 100, "a setting was refused")
}
