package client_test

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/remoting"
)

type laptopConn struct{ conn }

func (*laptopConn) RemoteAddr() netip.AddrPort { return netip.MustParseAddrPort("127.0.0.9:5000") }

func TestFormerMembers_ListsEveryWayOfLeaving(t *testing.T) {
	wire := clock.NewVirtual(1000)
	r := open(t, wire)
	conns := []*conn{{id: 1}, {id: 2}, {id: 3}, {id: 4}}
	for i, id := range []string{"closed", "unregistered", "renamed", "silent"} {
		r.Heartbeat(conns[i], beat(id))
	}
	wire.Set(2000)
	r.Heartbeat(conns[0], beat("closed"))
	r.ConnClosed(conns[0])
	r.Unregister(conns[1], "unregistered", "", "g")
	r.Unregister(conns[1], "unregistered", "", "g")
	r.Heartbeat(conns[2], beat("stays"))
	await.Until(t, "a timer", func() bool { _, armed := wire.Next(); return armed })
	wire.Set(121_000)
	await.Until(t, "the expiry", conns[3].Closed)
	stay := func(id string, leftMs int64) remoting.FormerMember {
		return remoting.FormerMember{ClientID: id, Addr: "127.0.0.1:4000", JoinedMs: 1000, LeftMs: leftMs}
	}
	assert.EqualSlices(t, r.FormerMembers("g"),
		[]remoting.FormerMember{stay("silent", 121_000), stay("renamed", 2000), stay("unregistered", 2000), stay("closed", 2000)})
	r.DeleteGroup("g")
	assert.Equal(t, len(r.FormerMembers("g")), 0, "of a deleted group")
}

func TestFormerMembers_ACrashLoopHidesNoStrayProcess(t *testing.T) {
	wire, log := clock.NewVirtual(0), testlog.Record()
	r := require.Value(client.New(client.Options{WireClock: wire, Log: log.Log}))(t)
	r.Start()
	defer r.Close()
	for i := range uint64(200) {
		var c remoting.Conn = &conn{id: i + 1}
		if i == 50 {
			c = &laptopConn{conn{id: i + 1}}
		}
		r.Heartbeat(c, beat(fmt.Sprint("process-", i)))
		r.ConnClosed(c)
	}
	former := r.FormerMembers("g")
	require.Len(t, former, 64)
	assert.Equal(t, former[0].ClientID, "process-199")
	assert.Equal(t, former[63].Addr, "127.0.0.9:5000")

	await.Until(t, "the count of omitted lines", func() bool {
		wire.Set(wire.NowMillis() + 60_000)
		return log.Logged("than were logged") == 1
	})
	assert.Equal(t, log.Logged("a consumer joined"), 5+1)
	assert.Equal(t, log.Logged("a consumer left"), 5+1)
	r.Heartbeat(&conn{id: 1000}, beat("later"))
	await.Until(t, "a line in the next minute", func() bool { return log.Logged("a consumer joined") == 7 })
}

func TestFormerMembers_OfManyGroupsAreBounded(t *testing.T) {
	const groups = 20_000
	r := open(t, clock.NewVirtual(0))
	for i := range groups {
		c, b := &conn{id: 1}, beat("c")
		b.Consumers[0].Group = fmt.Sprint(i)
		r.Heartbeat(c, b)
		r.ConnClosed(c)
	}
	kept := 0
	for i := range groups {
		kept += len(r.FormerMembers(fmt.Sprint(i)))
	}
	assert.AtMost(t, kept, 16_384)
	assert.Equal(t, len(r.FormerMembers(fmt.Sprint(groups-8000))), 1, "of a recent group")
}
