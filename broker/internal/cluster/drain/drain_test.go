package drain

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/broker/internal/cluster/clusterrig"
	"github.com/wheelmq/wheelmq/broker/internal/cluster/peers"
	"github.com/wheelmq/wheelmq/broker/internal/cluster/transfer"
	"github.com/wheelmq/wheelmq/broker/internal/state/logstate"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

type trial struct {
	*clusterrig.Group
	*Service
	held                    remoting.DrainStatus
	holds, needed, archives error
}

func open(t *testing.T) *trial {
	g := &trial{Group: clusterrig.New(rig.New(t))}
	g.Service = New(Options{
		Cluster: "C", Pending: g.Pending, Topics: g.Topics, Transfer: g.Transfer, State: g.State, Peers: g.Peers, Members: g.Members,
		Tasks: g.Tasks, Clock: g.Clock, Log: g.Log, Queues: func() []transfer.Queue { return nil }, MoveKeys: func() {},
		KeysProblem: func(string) error { return errors.New("keys stay") },
		Count:       func(s *remoting.DrainStatus) { s.Pending, s.Transactions = g.held.Pending, g.held.Transactions },
		Announce:    func() error { return nil },
		Holds:       func(string) error { return g.holds }, Needed: func() error { return g.needed }, Archives: func() error { return g.archives },
	})
	return g
}

func (g *trial) drain(force bool) error {
	return rig.Err(g.change(g.Context(), &remoting.DrainRequest{Force: force}, nil))
}

func (g *trial) makeStatic() { g.Must(g.Topics.ApplyMappings(map[string]*topic.Mapping{"T": {}})) }

func TestChange_RefusesADrainThatCouldNotEnd(t *testing.T) {
	for want, spoil := range map[string]func(*trial){
		"no other broker group that":   func(g *trial) { g.Route.BrokerDatas[0].Cluster = "other" },
		"read-only: b":                 func(g *trial) { g.Route.QueueDatas[0].Perm = 4 },
		"without a master: b":          func(g *trial) { clear(g.Route.BrokerDatas[0].BrokerAddrs) },
		"forget b":                     func(g *trial) { g.Answer(remoting.TransferMessages, clusterrig.ErrDown) },
		"b: failed":                    func(g *trial) { g.Answer(remoting.GetDrainStatus, rig.ErrFailed) },
		"b is being drained":           func(g *trial) { g.Answer(remoting.GetDrainStatus, remoting.DrainStatus{State: remoting.DrainDraining}) },
		"sends to 1 topic: T.*--force": (*trial).makeStatic,
		"not available":                func(g *trial) { g.Store.Seal(rig.ErrFailed) },
		"cannot unmarshal":             func(g *trial) { g.Must(g.State.Put(logstate.Drain, "unreadable")) },
		"--force":                      func(g *trial) { g.archives = rig.ErrFailed },
	} {
		g := open(t)
		spoil(g)
		g.Says(g.drain(false), want)
		g.Is(g.Draining(), false)
		g.Is(g.status().Deciding, false)
		g.Is(g.drain(true) == nil, strings.HasSuffix(want, "--force"))
	}
	g := open(t)
	g.Must(g.State.Put(logstate.Drain, order{})) // makes the files, so that only the sync fails
	g.Disk.Broken.Store(true)
	g.Says(g.drain(false), rig.Failed)
}

func TestStep_IsNotDoneWhileAnythingIsLeft(t *testing.T) {
	for want, spoil := range map[string]func(*trial){
		"State:drained.*Moved:1":            func(*trial) {},
		"State:draining.*Moved:1":           func(g *trial) { g.Delay("soon", "TIMER_DELAY_MS=4999") },
		"State:draining.*Transactions:1":    func(g *trial) { g.held.Transactions = 1 },
		"State:draining.*Moved:0.*failed":   func(g *trial) { g.holds = rig.ErrFailed },
		"State:draining.*Moved:1.*failed":   func(g *trial) { g.needed = rig.ErrFailed },
		"State:draining.*not available":     func(g *trial) { g.Store.Seal(rig.ErrFailed) },
		"State:draining.*Moved:0.*no space": func(g *trial) { g.Disk.Full.Store(true) },
		"State:draining.*keys stay":         func(g *trial) { g.Delay("named", "TIMER_DELAY_SEC=60 WMQ_TIMER_KEY=k") },
		"State:draining.*damaged":           func(g *trial) { g.Damage(g.At(0), false) },
		"State:draining.*1 wait for it":     func(g *trial) { g.Answer(remoting.TransferMessages, rig.ErrFailed) },
		"State:draining.*T: create it":      (*trial).makeStatic,
		"State:draining.*learn.*group c":    func(g *trial) { g.Must(g.Members.Update(t.Context(), "T", []string{"c"}, nil)) },
		"State:draining.*must learn":        func(g *trial) { g.Answer(remoting.ForgetBrokerGroup, clusterrig.ErrDown) },
	} {
		g := open(t)
		g.Delay("m", "TIMER_DELAY_MS=5000")
		rig.Made(g.Pending.Timers.NamedTopics()) // files the timer
		g.Must(g.drain(false))
		g.Is(rig.Err(g.Keep()), errDraining)
		spoil(g)
		g.Store.CheckSpace()
		g.step(t.Context())
		g.Is(g.Empty(), false) // it takes two passes
		g.step(t.Context())
		g.Says(g.status(), want)
		g.Is(g.Logged("is held up") == 1, g.last.problem != nil)
	}
}

func TestStranded_AreOnlyTopicsThatProducersWrite(t *testing.T) {
	g := open(t)
	for name, perm := range map[string]int32{"readOnly": 4, "writeOnly": 2, "closed": 0, "%RETRY%G": 6, "%DLQ%G": 6} {
		rig.Made(g.Topics.Update(topic.Config{TopicName: name, ReadQueueNums: 1, WriteQueueNums: 1, Perm: perm}))
	}
	g.Is(g.stranded(t.Context(), unfit{"b": "leaves"}), "[T writeOnly]")
	g.Route.BrokerDatas[0].Cluster = "other" // may still take the sends to a topic
	g.Is(g.stranded(t.Context(), nil), "[]")
	for _, held := range []remoting.DrainStatus{{InTransit: 1}, {Parked: 1}, {DeadLetters: 1}, {Unconsumed: 1}} {
		g.Is(holdsNothingElse(&held), false)
	}
}

func TestTarget_SaysWhyThereIsNoneOnceItsRouteIsStale(t *testing.T) {
	for want, spoil := range map[string]func(*trial){
		"T; being drained or read-only: b": func(g *trial) { g.Route.QueueDatas[0].Perm, g.Route.BrokerDatas[0].Cluster = 4, "other" },
		"T; down or without a master: b":   func(g *trial) { g.Route.BrokerDatas = nil },
		"no name server answers": func(g *trial) {
			addr := g.Route.BrokerDatas[0].BrokerAddrs[0] // knows no routes
			g.Route.BrokerDatas, g.Peers.NameServers = nil, func() []string { return []string{addr} }
		},
		"T: start one": func(g *trial) {
			g.Route.BrokerDatas = nil
			g.Must(g.Members.Forget(t.Context(), "b"))
		},
	} {
		g := open(t)
		g.Is(rig.Made(g.Target(t.Context(), "T", "0")), "b")
		spoil(g)
		g.Advance(freshMs + 1)
		g.Says(rig.Err(g.Target(t.Context(), "T", "0")), want)
	}
}

func TestSweep_NeedsATargetForTheTopicThatConsumersRead(t *testing.T) {
	for props, moved := range map[string]int{
		"T": 0, "missing": 1, "%RETRY%G RETRY_TOPIC=T": 0, "%RETRY%G RETRY_TOPIC=missing": 1, "rmq_sys_REVIVE_LOG_C": 0,
	} {
		g := open(t)
		g.Topic("%RETRY%G")
		g.Must(g.Topics.ApplyMappings(map[string]*topic.Mapping{"T": {}, "missing": {}})) // no other group takes these
		g.Put(message.TopicTimer, "m", "__WMQ_DUE=1900000060000 TIMER_OUT_MS=1900000059000 REAL_QID=0 REAL_TOPIC="+props)
		rig.Made(g.Pending.Timers.NamedTopics()) // files the timer
		g.Is(g.pass(t.Context(), progress{}).pending, 1-moved)
		g.Is(g.Transfer.Sent(), moved)
	}
}

func TestDrained_EndsWithAnythingNewAndWithACancel(t *testing.T) {
	g := open(t)
	g.Must(g.drain(false))
	g.Route.BrokerDatas = []remoting.BrokerData{{BrokerName: "stranger"}, {BrokerName: "gone", Cluster: "C"}} // neither is told
	g.Must(g.Members.Forget(t.Context(), "gone"))
	g.step(t.Context())
	g.step(t.Context())
	g.Must(g.drain(false))
	g.Says(g.status(), `State:drained.*Left:\[gone\]`)
	g.held.Pending = 1 // a recalled message
	g.step(t.Context())
	g.Says(g.status(), "State:drained.*Pending:0")
	g.Is(g.Logged("can be switched off"), 1)
	g.held.Transactions = 1
	g.Is(g.status().State, remoting.DrainDraining)
	g.held.Transactions = 0
	g.Put("T", "late", "")
	g.Is(g.status().State, remoting.DrainDraining)

	g.opts.Announce = func() error { return rig.ErrFailed }
	g.Is(New(g.opts).load(t.Context()), rig.Failed) // a new master announces the drain
	g.Is(rig.Err(g.change(t.Context(), &remoting.DrainRequest{Cancel: true}, nil)), rig.Failed)
	g.Is(g.Empty(), false)
	rig.Made(g.Keep())()
	g.Is(g.record(rig.Ended(), progress{}, true), false) // of a pass that the cancel has overtaken
}

func TestDrain_UsesEveryGroupAndEveryQueue(t *testing.T) {
	g := open(t)
	g.Route.BrokerDatas = append(g.Route.BrokerDatas, g.Route.BrokerDatas[0])
	g.Route.BrokerDatas[1].BrokerName = "c" // answers as b does
	g.Route.QueueDatas = append(g.Route.QueueDatas, remoting.QueueData{BrokerName: "c", Perm: 6})
	rig.Made(g.Target(t.Context(), "T", "0"))
	g.Is(len(g.targets.routes["T"].groups), 2)
	g.Answer(remoting.GetDrainStatus, remoting.DrainStatus{State: remoting.DrainDraining})
	g.Says(g.drain(false), "b is being drained; c is being drained")
	told := make(chan string, 2)
	g.Answer(remoting.ForgetBrokerGroup, peers.Handler(g.Tasks, func(_ context.Context, r *remoting.ForgetGroupRequest, _ []byte) (int, error) {
		told <- r.BrokerName
		return 0, rig.ErrFailed
	}))
	g.Says(g.leave(t.Context()), rig.Failed)
	g.Is(len(told), 2)
	g.Is(<-told, "a")
	failing := func(err error) transfer.Queue {
		return transfer.Queue{Each: func(int64, func(*message.View) error) error { return err }}
	}
	g.opts.Queues = func() []transfer.Queue { return []transfer.Queue{failing(nil), failing(rig.ErrFailed), failing(nil)} }
	g.Is(g.pass(t.Context(), progress{}).problem, rig.Failed)
	g.Must(g.State.Put(logstate.Drain, "unreadable"))
	g.Says(rig.Err(g.Keep()), "cannot unmarshal")
	g.Says(g.Start(), "cannot unmarshal")
}

func TestCheck_CountsOnlyOnGroupsThatStay(t *testing.T) {
	g, c := open(t), open(t)
	ofT := g.Route
	c.Route.BrokerDatas[0].BrokerName = "c"
	g.Route.BrokerDatas = append(g.Route.BrokerDatas, c.Route.BrokerDatas[0])
	g.Route.QueueDatas = append(g.Route.QueueDatas, remoting.QueueData{BrokerName: "c", Perm: 6})
	g.Peers.BuiltIn = func(name string) remoting.TopicRouteData {
		return map[string]remoting.TopicRouteData{"T": ofT, anyTopic: g.Route}[name]
	}
	g.Answer(remoting.TransferMessages, clusterrig.ErrDown)
	g.Is(rig.Made(g.Target(t.Context(), anyTopic, "0")), "c")

	// Both groups decide at once.
	g.Peers.Self = "later"
	g.Answer(remoting.GetDrainStatus, peers.Handler(g.Tasks, func(context.Context, *struct{}, []byte) (remoting.DrainStatus, error) {
		return g.status(), nil
	}))
	g.Says(g.drain(false), `1 topic: T \(b is about to be drained`)
}
