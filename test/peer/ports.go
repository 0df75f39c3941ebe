package peer

import (
	"strings"

	"github.com/wheelmq/wheelmq/internal/testing/freeport"
)

// Loopback is where every server of a test listens.
const Loopback = freeport.Loopback

// A broker takes the ports around its own: listenPort-2 for the VIP listener
// and listenPort+1 for replication.
const (
	vipDistance = 2
	haDistance  = 1
)

// FreeBrokerPort finds a port whose VIP and replication neighbours are free too.
func FreeBrokerPort() (int, error) {
	first, err := freeport.Take(vipDistance + 1 + haDistance)
	return first + vipDistance, err
}

// FreePort finds a free port.
func FreePort() (int, error) { return freeport.Take(1) }

// portInUse reports whether a server exited because one of its ports was taken.
func portInUse(err error) bool {
	return err != nil && strings.Contains(strings.ToLower(err.Error()), "address already in use")
}

// Address is the loopback address of a port, as host:port.
func Address(port int) string { return freeport.Address(port) }
