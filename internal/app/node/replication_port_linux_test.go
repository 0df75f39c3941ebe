package node_test

import (
	"net"
	"net/netip"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// breakPort makes the broker's listener fail, and takes its address until release. Only Linux can shut a
// listening socket down.
func (m *member) breakPort() (release func()) {
	port := int(netip.MustParseAddrPort(m.BrokerAddr()).Port())
	var taken net.Listener
	await.Until(m.t, "the port is taken", func() bool {
		for fd := range 1 << 14 {
			listens, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ACCEPTCONN)
			addr, _ := unix.Getsockname(fd)
			v4, _ := addr.(*unix.SockaddrInet4)
			v6, _ := addr.(*unix.SockaddrInet6)
			if listens == 1 && ((v4 != nil && v4.Port == port) || (v6 != nil && v6.Port == port)) {
				require.NoError(m.t, unix.Shutdown(fd, unix.SHUT_RD))
				break
			}
		}
		var err error
		taken, err = net.Listen("tcp", m.BrokerAddr())
		return err == nil
	})
	return func() { require.NoError(m.t, taken.Close()) }
}

func TestElected_MasterWithoutItsPortIsReplacedAndReturns(t *testing.T) {
	t.Parallel()
	_, master, slave := startElectedPair(t, shortLease)
	release := master.breakPort()
	slave.awaitWritable()
	release()
	master.awaitFollowing(slave)
	// The port outlives a change of role and returns by its own retries, possibly after the broker follows.
	await.Until(t, "the port accepts connections", func() bool {
		conn, err := net.Dial("tcp", master.BrokerAddr())
		return err == nil && conn.Close() == nil
	})
	master.want(0, "", remoting.GetReplicaStatus, "", "")
}
