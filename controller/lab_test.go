package controller

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sirupsen/logrus/hooks/test"
	"go.uber.org/goleak"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/controller/client"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/server"
)

func TestMain(m *testing.M) {
	// gnet's pool and its stop outlive a server; raft abandons a future at its shutdown.
	goleak.VerifyTestMain(m, goleak.IgnoreCurrent(), goleak.IgnoreTopFunction("github.com/hashicorp/raft.(*deferError).Error"))
}

var (
	quiet, _ = test.NewNullLogger()
	groupA   = remoting.BrokerGroup{ClusterName: "DefaultCluster", BrokerName: "broker-a"}
)

// A lab runs real controllers on loopback.
type lab struct {
	*testing.T
	ctx     context.Context
	dir     string
	addrs   []string
	running []*Controller
	stops   []func()
	lease   time.Duration // the heartbeat timeout of brokers that join
}

// newLab starts n controllers.
func newLab(t *testing.T, n int) *lab {
	l := &lab{T: t, ctx: await.Deadline(t), dir: t.TempDir(), lease: time.Hour}
	l.grow(n)
	return l
}

// grow starts n more controllers, whose files list all so far.
func (l *lab) grow(n int) {
	for range n {
		l.addrs, l.running, l.stops = append(l.addrs, freeport.Addr(l)), append(l.running, nil), append(l.stops, nil)
	}
	for i := range n {
		l.start(len(l.addrs) - n + i)
	}
}

func (l *lab) start(i int) {
	cfg := config.Default()
	cfg.ControllerStorePath, cfg.ControllerDLegerSelfID = l.dir, fmt.Sprint("n", i+1)
	for j, addr := range l.addrs {
		cfg.ControllerDLegerPeers += fmt.Sprintf("n%d-%s;", j+1, addr)
	}
	c := New(Options{Config: cfg, Log: quiet})
	require.NoError(l, c.Start())
	port := l.listen(l.addrs[i], c.ConnClosed, c.Routes()...)
	l.running[i], l.stops[i] = c, sync.OnceFunc(func() {
		require.NoError(l, c.Close())
		port.Abort()
	})
	l.Cleanup(l.stops[i])
}

func (l *lab) listen(addr string, onClose func(remoting.Conn), routes ...remoting.Route) *server.Server {
	s, err := server.New(server.Options{
		Addr: addr, NumEventLoop: 1, OnClose: onClose, Router: remoting.NewRouter(routes, remoting.RouterOptions{Log: quiet}),
	})
	require.NoError(l, err)
	require.NoError(l, s.Start())
	l.Cleanup(s.Abort)
	return s
}

func (l *lab) refused(err error, text string) {
	l.Helper()
	require.ErrorContains(l, err, text)
}

// retry repeats a request that a change of leader may interrupt on a loaded machine.
func (l *lab) retry(f func() error) {
	l.Helper()
	for err := f(); err != nil; err = f() {
		if time.Sleep(10 * time.Millisecond); l.ctx.Err() != nil {
			l.Fatal(err)
		}
	}
}

func (l *lab) leader() (i int) {
	await.Until(l, "a leader", func() bool {
		i = slices.IndexFunc(l.running, func(c *Controller) bool { _, leads := c.node().Term(); return leads })
		return i >= 0
	})
	return i
}

func (l *lab) client(opts client.Options) *client.Client {
	if opts.Addrs == nil {
		opts.Addrs = l.addrs
	}
	c := client.New(opts)
	l.Cleanup(c.Close)
	return c
}

// A replica plays a broker's part towards the controllers.
type replica struct {
	beats atomic.Int64 // calls of Heartbeat
	*client.Client
	id        int64
	port      *server.Server
	maxOffset atomic.Int64 // which only GET_BROKER_EPOCH_CACHE tells
	timeoutMs atomic.Int64 // 0 stops the heartbeats
	closes    atomic.Int64
	told      chan *remoting.Command
}

func (l *lab) newReplica() *replica {
	r := &replica{told: make(chan *remoting.Command, 16)}
	r.port = l.listen(freeport.Addr(l), nil,
		remoting.Route{Code: remoting.GetBrokerEpochCache, Handler: func(ex *remoting.Exchange) error {
			return fill(&ex.Reply, nil, remoting.EpochCache{MaxOffset: r.maxOffset.Load()})
		}},
		remoting.Route{Code: remoting.NotifyBrokerRoleChanged, Handler: func(ex *remoting.Exchange) error {
			kept := new(remoting.Command)
			err := remoting.Decode(remoting.AppendCommand(nil, &ex.Req), kept)
			r.told <- kept
			return err
		}})
	return r
}

// join registers n brokers. The first is master, and all are in sync.
func (l *lab) join(n int64) (list []*replica) {
	var ids []int64
	for id := int64(1); id <= n; id++ {
		r := l.newReplica()
		r.timeoutMs.Store(l.lease.Milliseconds())
		r.id, r.Client = id, l.client(client.Options{
			HeartbeatInterval: 20 * time.Millisecond, OnClosed: func(string) { r.closes.Add(1) },
			Heartbeat: func() (h remoting.ControllerHeartbeatRequest, ok bool) {
				r.beats.Add(1)
				h.BrokerName, h.BrokerID, h.TimeoutMillis = groupA.BrokerName, id, r.timeoutMs.Load()
				return h, h.TimeoutMillis > 0
			},
		})
		claim := remoting.ApplyBrokerIDRequest{BrokerGroup: groupA, BrokerID: id, CheckCode: r.port.Addr().String() + ";1"}
		l.retry(func() error { return r.ApplyBrokerID(l.ctx, claim) })
		l.retry(func() error {
			_, err := r.Elect(l.ctx, remoting.ElectMasterRequest{BrokerGroup: groupA, BrokerID: id})
			return err
		})
		list, ids = append(list, r), append(ids, id)
	}
	l.awaitState(list[0].Client, func(s client.State) bool {
		req := remoting.AlterSyncStateSetRequest{BrokerName: groupA.BrokerName, MasterBrokerID: 1, MasterEpoch: 1}
		_, _ = list[0].AlterSyncStateSet(l.ctx, req, remoting.SyncStateSet{Members: ids, Epoch: 1})
		return slices.Equal(s.SyncStateSet, ids)
	})
	return list
}

func (l *lab) awaitState(c *client.Client, wanted func(client.State) bool) (s client.State) {
	l.Helper()
	l.retry(func() (err error) {
		if s, err = c.ReplicaInfo(l.ctx, groupA.BrokerName); err == nil && !wanted(s) {
			err = fmt.Errorf("the state is %+v", s)
		}
		return err
	})
	return s
}

func masterIs(id int64) func(client.State) bool {
	return func(s client.State) bool { return s.MasterBrokerID == id }
}
