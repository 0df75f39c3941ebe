package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"time"

	"github.com/wheelmq/wheelmq/internal/base/calllimit"
)

// A controller and a broker on one host often have the same metricsPromExporterPort, and the controller starts first. The
// broker's metrics matter more, so the controller holds the port only until a broker or a proxy claims it.
//
// The claim is a connection to an abstract Unix socket. Like the port, such a socket belongs to one network namespace and ends
// with its process, and no other host can reach it. Only Linux has these sockets.

const claimTimeout = 5 * time.Second

func claimAddress(port int) string { return fmt.Sprint("@wheelmq-metrics-port-", port) }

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

// claimPort reports whether a controller has released a port.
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
