package lock_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/lock"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

type openConn struct {
	remoting.Conn
	id uint64
}

func (c openConn) ID() uint64 { return c.id }
func (openConn) Closed() bool { return false }

// processes maps the connections that have sent a heartbeat to their processes.
type processes map[uint64]uint64

func (p processes) Process(_ string, connID uint64) uint64 { return p[connID] }
func (processes) HasMember(_, _ string) bool               { return true }
func (processes) Rebalance([]byte)                         {}

func TestLockFrom_AnotherConnectionWithTheSameClientID(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		members processes
		granted bool
	}{
		{"of RocketMQ's proxy, which forwards no heartbeats", nil, true},
		{"of the same process", processes{1: 7, 2: 7}, true},
		{"of another process", processes{1: 7, 2: 8}, false},
		{"before its first heartbeat", processes{1: 7}, false},
	} {
		table, one := lock.NewTable(clock.NewVirtual(1000)), []lock.Queue{queue(0)}
		table.Follow(c.members, nil)
		require.Len(t, table.LockFrom(openConn{id: 1}, "g", "c", one), 1)
		assert.Equal(t, len(table.LockFrom(openConn{id: 2}, "g", "c", one)) == 1, c.granted, c.name)
	}
}

type closedConn struct{ openConn }

func (closedConn) Closed() bool { return true }

// formerMembers is a group that its lock's owner has left.
type formerMembers struct{ processes }

func (formerMembers) HasMember(_, _ string) bool { return false }

// A client that has reconnected still processes its queues, so a second consumer would break their order.
func TestLockFrom_ReleasesEarlyOnlyIfTheOwnerHasLeftItsGroup(t *testing.T) {
	t.Parallel()
	for _, left := range []bool{false, true} {
		now := clock.NewVirtual(1000)
		table, one := lock.NewTable(now), []lock.Queue{queue(0)}
		differences := require.Value(difference.NewSet(""))(t)
		if left {
			table.Follow(formerMembers{}, differences)
		} else {
			table.Follow(processes{}, differences)
		}
		require.Len(t, table.LockFrom(closedConn{openConn{id: 1}}, "g", "owner", one), 1)
		now.Set(now.NowMillis() + lock.MaxLiveMillis)
		assert.Equal(t, len(table.LockFrom(openConn{id: 2}, "g", "other", one)) == 1, left, "granted")
	}
}
