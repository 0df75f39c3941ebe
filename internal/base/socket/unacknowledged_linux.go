package socket

import (
	"cmp"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/base/kernel"
)

// unacknowledgedMs is how long the other machine may leave bytes unacknowledged. The kernel doubles its pause after each
// retransmission, so a connection that outlasts a partition stays stuck for as long again. A new one works at once.
const unacknowledgedMs = 5000

// LimitUnacknowledged is a net.Dialer's Control. It makes a connection fail when its bytes remain unacknowledged.
func LimitUnacknowledged(_, _ string, socket syscall.RawConn) (err error) {
	failed := socket.Control(func(fd uintptr) {
		err = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, unacknowledgedMs)
	})
	if kernel.UserTimeout.Note(err) {
		return nil
	}
	return cmp.Or(failed, err)
}
