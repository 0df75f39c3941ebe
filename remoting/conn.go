package remoting

import "net/netip"

// LocalConnID is the ID of a connection that carries one request within a broker. Those of clients count from 1.
const LocalConnID uint64 = 1<<64 - 1

// IsOwnProxy reports whether a connection comes from the gRPC proxy of this process.
func IsOwnProxy(conn Conn) bool {
	own, ok := conn.(interface{ Trusted() bool })
	return ok && own.Trusted()
}

// Conn is a client's connection as processors see it. All methods are safe for
// concurrent use.
type Conn interface {
	// ID is unique in the process. Of two sockets, the one that was opened later has the higher ID.
	ID() uint64
	RemoteAddr() netip.AddrPort
	// LocalAddr is the address the client reached, not the listener's.
	LocalAddr() netip.AddrPort

	// Send queues one complete frame and takes ownership of it. It fails if the connection is closed, or closes the
	// connection if its outbound limit is exceeded.
	Send(frame []byte) error
	// SendParts queues a frame whose tail is parts, which are not copied; release (may
	// be nil) is called once, when they were written or will never be.
	SendParts(head []byte, parts [][]byte, release func()) error

	// Close closes the connection; reason goes to the log.
	Close(reason string)
	Closed() bool
}
