package quota

import (
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/wheelmq/wheelmq/broker/internal/cluster/peers"
	"github.com/wheelmq/wheelmq/broker/internal/consume/pace"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

func open(t *testing.T) (*rig.Rig, *Service) {
	r := rig.New(t)
	running := tasks.New(r.Clock)
	return r, New(Options{
		Rates:  pace.NewRates(pace.RatesOptions{Peers: peers.NewDirectory(peers.Options{}), Tasks: running, Clock: r.Clock, Log: r.Log}),
		Topics: r.Topics, Tasks: running, Log: r.Log, User: func(ex *remoting.Exchange) []byte { return ex.Req.Body },
	})
}

func TestAdmit_ARefusedSendCostsTheOtherLimitNothing(t *testing.T) {
	r, s := open(t)
	s.SetUsers(map[string]int64{"ann": 1, "bob": 1})
	// Each admitted send exhausts both its limits.
	for _, send := range []struct{ user, topic, want string }{
		{"ann", "T", rig.OK}, {"ann", "U", "215: user ann"}, {"bob", "T", "215: topic T"}, {"unlimited", "T", "215: topic T"}, {"bob", "U", rig.OK},
	} {
		ex := rig.Exchange(remoting.Command{Body: []byte(send.user)})
		r.Says(s.Admit(ex, s.Of(r.Topic(send.topic, "+max.send.tps=1")), 10), send.want)
		r.Is(ex.Plan().Delay > 0, send.want != rig.OK)
	}
	r.Is(r.Logged("refusing"), 2)
	r.Says(s.Admit(rig.Exchange(remoting.Command{}), s.Of(r.Topic("T", "+max.send.tps=2")), 1), "to 2 messages a second by max.send.tps")
	r.Is(s.topics.Get("T").refused.Load(), 3)
	s.SetUsers(nil)
	r.Topic("T", "-max.send.tps")
	r.Is(s.sweep(t.Context()), sweepMs)
	r.Is(s.users.Len()+s.topics.Len(), 1)
	r.Must(s.Admit(rig.Exchange(remoting.Command{}), s.Of(r.Topic("T", "+max.send.tps=1")), 1)) // the debt has gone with its limit
}

func TestHeldAnswers_AreBoundedInTimeAndNumber(t *testing.T) {
	r, s := open(t)
	const burst = 81
	limit, ex := s.Of(r.Topic("T", "+max.send.tps=1000")), rig.Exchange(remoting.Command{})
	r.Must(s.Admit(ex, limit, burst+maxDebtMs))
	r.Must(s.Admit(ex, limit, 1))
	r.Is(ex.Plan().Delay, time.Second)
	r.Says(s.Admit(ex, limit, 1), "is limited")

	sent := 0
	for range maxHeld + 1 {
		s.held.add(time.Second, func() { sent++ })
	}
	r.Is(s.held.release(t.Context()), 1000)
	r.Is(sent, 1)
	r.Advance(1000)
	s.held.release(t.Context())
	s.held.add(time.Second, func() { sent++ })
	r.Is(sent, maxHeld+1)
	s.held.add(time.Millisecond, func() { sent++ })
	r.Is(s.held.wakeAt, r.Clock.NowMillis()+1)
	r.Is(s.held.release(t.Context()), 1)
	s.StopHolding()
	s.held.add(time.Second, func() { sent++ })
	r.Is(sent, maxHeld+4)
}

func TestAdmit_TheStricterLimitSlowsAllButOnewaySends(t *testing.T) {
	r, s := open(t)
	s.SetUsers(map[string]int64{"ann": 100})
	limit, ex := s.Of(r.Topic("T", "+max.send.tps=200")), rig.Exchange(remoting.Command{Body: []byte("ann")})
	r.Must(s.Admit(ex, limit, 59))
	r.Must(s.Admit(ex, limit, 1e6))
	r.Is(ex.Plan().Delay, "500ms")
	r.Is(fmt.Sprint(s.users.Get("ann").slowed.Load(), limit.slowed.Load()), "1 0")
	oneway := rig.Exchange(remoting.Command{Flag: remoting.FlagOneway})
	for _, ms := range []int64{0, warnMs - 1, 1} {
		r.Advance(ms)
		r.Says(s.Admit(oneway, limit, 1), "is limited")
	}
	r.Is(r.Logged("refusing"), 2)
	r.Is(oneway.Plan().Delay, "0s")
	s.SetUsers(map[string]int64{"ann": 50})
	r.Says(s.Admit(ex, nil, 1), "to 50 messages a second by userMaxSendTps") // the debt stays
	r.Says(s.Admit(oneway, s.Of(r.Topic("T", "+max.send.tps=7")), 1), "to 7 messages")
	r.Topic("T", "+max.send.tps=8")
	s.sweep(t.Context())
	r.Is(limit.perSecond.Load(), 8)
	rig.Made(r.Topics.Delete("T"))
	r.Is(s.sweep(t.Context()), tasks.Idle)
	r.Topic("unused", "+max.send.tps=1")
	series := make(chan prometheus.Metric, 99)
	s.Table().Collect(series)
	r.Is(len(series), 2*3) // of ann and of the unused topic
}
