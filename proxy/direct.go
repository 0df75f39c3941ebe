package proxy

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/proxy/lease"
)

// ErrClosed is the error of a receive that comes after Direct.Close.
var ErrClosed = errors.New("the server is stopping")

// Direct sends and receives for callers without a session, as those of the HTTP API. It needs no gRPC port. It checks no
// permissions, but has other servers check the user that a call names. convert.Status classifies its errors.
type Direct struct {
	service  *service
	deadline atomic.Pointer[sendDeadline]
	drain    context.CancelFunc
	receives sync.RWMutex // read-locked by each receive
}

// NewDirect returns a Direct that the caller must close before Options.Cluster.
func NewDirect(opts Options) *Direct {
	d := &Direct{service: &service{Options: opts}}
	d.service.leases = lease.New(lease.Options{Cluster: opts.Cluster, Clock: opts.Clock, Log: opts.Log}) // it stays empty
	d.service.draining, d.drain = context.WithCancel(context.Background())
	return d
}

// Config returns the configuration in force.
func (d *Direct) Config() *config.Config { return d.service.Config() }

// Close ends the long polls, and waits until they have given back what they took meanwhile.
func (d *Direct) Close() {
	d.drain()
	d.receives.Lock()
	defer d.receives.Unlock()
	d.service.leases.Close()
}
