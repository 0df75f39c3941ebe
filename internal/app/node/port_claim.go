package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"syscall"
	"time"

	"github.com/wheelmq/wheelmq/internal/base/calllimit"
	"github.com/wheelmq/wheelmq/internal/base/oserror"
)

// A server holds two kinds of port only until another server on its host claims them. One is the idle HA port, which may be
// the next broker's listenPort. The other is a controller's metricsPromExporterPort: a broker often has the same one and starts
// later, and its metrics matter more.
//
// The claim is a connection to an abstract Unix socket. Like the port, such a socket belongs to one network namespace and ends
// with its process, and no other host can reach it. Only Linux has these sockets.

const claimTimeout = 5 * time.Second

func claimAddress(port int) string { return fmt.Sprint("@wheelmq-port-", port) }

// offerPort calls release when another server claims a port. withdraw ends the offer, and waits for a running release.
func offerPort(port int, release func()) (withdraw func(), err error) {
	if runtime.GOOS != "linux" {
		return nil, errors.ErrUnsupported
	}
	listener, err := net.Listen("unix", claimAddress(port))
	if err != nil {
		return nil, err
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		claim, err := listener.Accept()
		_ = listener.Close() // there is only one port to give
		if err == nil {
			release()
			_ = claim.Close() // tells the other server that the port is free
		}
	}()
	return func() {
		_ = listener.Close() // a claim may have closed it
		<-done
	}, nil
}

// listenOrClaim calls listen. If the port is in use, it claims the port and tries once more.
func listenOrClaim(port int, listen func() error) error {
	err := listen()
	if oserror.Is(err, syscall.EADDRINUSE) && claimPort(port) {
		return listen()
	}
	return err
}

// claimTCP is listenOrClaim for a plain listener.
func claimTCP(c net.ListenConfig, host string, port int) (listener net.Listener, err error) {
	err = listenOrClaim(port, func() (err error) {
		listener, err = c.Listen(context.Background(), "tcp", hostPort(host, port))
		return err
	})
	return listener, err
}

// claimPort reports whether another server has released a port.
func claimPort(port int) bool {
	if runtime.GOOS != "linux" {
		return false
	}
	ctx, cancel := calllimit.Context(context.Background(), claimTimeout)
	defer cancel()
	claim, err := new(net.Dialer).DialContext(ctx, "unix", claimAddress(port))
	if err != nil {
		return false // another kind of program has the port
	}
	defer claim.Close()
	deadline, _ := ctx.Deadline()
	if claim.SetDeadline(deadline) != nil {
		return false
	}
	_, err = io.Copy(io.Discard, claim)
	return err == nil
}
