package peers_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/broker/internal/cluster/clusterrig"
	"github.com/wheelmq/wheelmq/broker/internal/cluster/peers"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestCall_NamesTheGroupAndTheCause(t *testing.T) {
	g := clusterrig.New(rig.New(t))
	call := func(group string) error { return peers.Explain(g.Peers.Call(t.Context(), group, 1, 7, nil, new(int))) }
	g.Is(errors.Is(call("b"), peers.ErrUnsupported), true)
	g.Says(call("c"), "no name server lists the group.*try again.*start that group.*forget c")
	for want, answer := range map[string]any{
		"b: " + rig.Failed + "$":      rig.ErrFailed,
		"no master answers.*forget b": clusterrig.ErrDown,
		"must name a super user":      errors.New("check signature failed."),
		"cannot unmarshal":            "text",
		"body is invalid":             peers.Handler(g.Tasks, func(context.Context, *string, []byte) (int, error) { return 0, nil }),
		"b: code 14: a slave$":        peers.Handler(g.Tasks, func(context.Context, *int, []byte) (int, error) { return 0, clusterrig.ErrDown }),
	} {
		g.Answer(1, answer)
		g.Says(call("b"), want)
	}
	g.Answer(1, clusterrig.ErrDown)
	g.Says(call("b"), "no master")
	promoted := clusterrig.New(rig.New(t))
	promoted.Answer(1, 0)
	g.Route.BrokerDatas[0].BrokerAddrs[1] = promoted.Route.BrokerDatas[0].BrokerAddrs[0]
	g.Must(call("b"))

	ctx, giveUp := context.WithCancel(t.Context())
	promoted.Answer(1, remoting.Handler(func(*remoting.Exchange) error {
		giveUp()
		<-t.Context().Done()
		return nil
	}))
	g.Is(errors.Is(g.Peers.Call(ctx, "b", 1, 7, nil, nil), peers.ErrNoMaster), false) // the request may have been served
}

func TestRoute_TellsAFailingNameServerFromAnEmptyOne(t *testing.T) {
	g := clusterrig.New(rig.New(t))
	g.Peers.NameServers = func() []string { return []string{g.Route.BrokerDatas[0].BrokerAddrs[0]} }
	for _, answer := range []any{rig.ErrFailed, "no route"} {
		g.Answer(remoting.GetRouteInfoByTopic, answer)
		g.Says(g.Peers.Route(t.Context(), "T"), "Unlisted:false Blind:true")
	}
	g.Answer(remoting.GetRouteInfoByTopic, remoting.Errorf(remoting.TopicNotExist, "none"))
	await.Until(t, "an answer", func() bool { return g.Peers.Route(t.Context(), "T").Unlisted })
}

func TestMembers_CountOnlyWhatIsStored(t *testing.T) {
	g, ctx := clusterrig.New(rig.New(t)), t.Context()
	g.Must(g.Members.Update(ctx, "T", []string{"b", "c", "d", "e"}, nil))
	g.Must(errors.Join(g.Members.Forget(ctx, "c"), g.Members.Forget(ctx, "d"), g.Members.Forget(ctx, "e")))
	g.Must(errors.Join(g.Members.Update(ctx, "T", []string{"c"}, nil), g.Members.Return(ctx, "d")))
	promoted := peers.NewMembers(g.State)
	g.Must(promoted.Peek())
	g.Is(promoted.All(), "map[b:true c:true]")
	g.Store.Seal(rig.ErrFailed)
	for _, m := range []*peers.Members{g.Members, peers.NewMembers(g.State)} {
		g.Says(m.Update(ctx, "T", []string{"e"}, []string{"b"}), rig.Failed)
		g.Says(m.Forget(ctx, "b"), rig.Failed)
		g.Must(m.Forget(ctx, "e"))
		g.Is(fmt.Sprint(m.Of("T"), m.Left()), "[b c] [e]")
	}
	g.Store.Seal(nil)
	g.Put(message.TopicCluster, "{", "")
	g.Says(peers.NewMembers(g.State).Forget(ctx, "b"), "JSON")
}

func TestRoute_TakesTheBestOfAllListings(t *testing.T) {
	g := clusterrig.New(rig.New(t))
	slave := remoting.BrokerData{BrokerName: "b", BrokerAddrs: map[int64]string{1: g.Route.BrokerDatas[0].BrokerAddrs[0]}}
	g.Route.BrokerDatas[0].BrokerAddrs[1] = slave.BrokerAddrs[1]
	g.Route.BrokerDatas = append(g.Route.BrokerDatas, slave)
	g.Says(g.Peers.Route(t.Context(), "T").Others, "Master:true Brokers:2 Writable:true")
	g.Route.BrokerDatas = g.Route.BrokerDatas[1:]
	g.Says(g.Peers.Route(t.Context(), "T").Others, "Master:false Brokers:1 Writable:false")
}

func TestMembers_ForgetAGroupInAllTopicsOnceThatIsDurable(t *testing.T) {
	g, ctx := clusterrig.New(rig.New(t)), t.Context()
	for topic, groups := range map[string][]string{"T": {"b", "c"}, "U": {"b", "d"}, "V": {"b"}} {
		g.Must(g.Members.Update(ctx, topic, groups, nil))
	}
	slave := peers.NewMembers(g.State)
	g.Must(slave.Peek())
	g.Must(g.Members.Forget(ctx, "b"))
	g.Must(slave.Peek())
	g.Is(slave.All(), "map[c:true d:true]")
	g.Disk.Broken.Store(true)
	g.Says(g.Members.Forget(ctx, "c"), rig.Failed)
	g.Is(g.Members.Of("T"), "[c]")
}

func TestRoute_HearsEveryNameServer(t *testing.T) {
	g := clusterrig.New(rig.New(t))
	var addrs []string
	for _, group := range []string{"c", "a"} {
		server := clusterrig.New(rig.New(t))
		server.Answer(remoting.GetRouteInfoByTopic, remoting.TopicRouteData{
			BrokerDatas: []remoting.BrokerData{{BrokerName: group, Cluster: "C"}}, QueueDatas: []remoting.QueueData{{BrokerName: group}},
		})
		addrs = append(addrs, server.Route.BrokerDatas[0].BrokerAddrs[0])
	}
	g.Is(g.Peers.Alone("T"), false)
	g.Peers.NameServers = func() []string { return addrs }
	for range 2 {
		g.Says(g.Peers.Route(t.Context(), "T"), `b:{.* c:{.*Own:{Cluster:C .*Unlisted:true Blind:false`)
		g.Is(g.Peers.Seen(), "map[b:true c:true]")
		slices.Reverse(addrs)
	}
}

type promptSlave struct{}

func (promptSlave) Grown() bool             { return false }
func (promptSlave) Admit() error            { return nil }
func (promptSlave) Confirm(end int64) int64 { return end }
func (promptSlave) Slowest() int64          { return math.MaxInt64 }

func TestMembers_TakeAnUnconfirmedChangeBackWithTheNext(t *testing.T) {
	g := clusterrig.New(rig.New(t))
	ctx, giveUp := context.WithCancel(t.Context())
	g.LoseSlave()
	g.Store.SetFence(func() error {
		giveUp()
		return nil
	})
	g.Says(g.Members.Update(ctx, "T", []string{"b"}, nil), "not confirmed")
	g.Store.Replicate(promptSlave{}, 0)
	g.Must(g.Members.Update(t.Context(), "U", []string{"c"}, nil))
	g.Must(g.Members.Peek())
	g.Is(g.Members.All(), "map[c:true]")
}
