// Package socket keeps an outgoing TCP connection from delivering old requests after a network partition.
//
// The kernel retransmits unacknowledged bytes for minutes, even after an orderly close. When the partition ends, those
// requests would arrive after the ones that have replaced them.
package socket

import (
	"crypto/tls"
	"net"
)

// DiscardUnsent makes the close of conn a reset, which ends the retransmissions.
func DiscardUnsent(conn net.Conn) {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // Close reports a broken socket
	}
}
