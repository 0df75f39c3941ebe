// Package forward (internal to WheelMQ) passes sends, send-backs and changes of users and settings from a slave to its
// master. Clients keep sending to a former master until they next fetch the route, by default for up to 30 seconds.
//
// Requests travel unchanged and in order over one connection. They keep their clients' signatures, so the slave lends
// them no permission. The answer is the master's, and the slave stores nothing.
package forward

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/base/conns"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

const (
	timeout  = 3 * time.Second // the clients' default
	holdTime = time.Second
	// maxBytes bounds the requests in flight. Each counts as at least minBytes.
	maxBytes = 64 << 20
	minBytes = 8 << 10
	// flagForwarded stops a request between two slaves that take each other for the master. RocketMQ ignores the bit,
	// and no signature covers it.
	flagForwarded int32 = 1 << 8
)

// Forwarded reports whether a request has come through a slave.
func Forwarded(request *remoting.Command) bool { return request.Flag&flagForwarded != 0 }

// A Member knows the broker's role.
type Member interface {
	// Refusal returns why the broker takes no sends, or nil.
	Refusal() error
	// Master reports whether the broker is a slave, and then its master's address if it is known.
	Master() (addr string, slave bool)
	// Changed is closed when either may have changed.
	Changed() <-chan struct{}
}

// A Forwarder runs goroutines only for requests in flight. It is safe for concurrent use.
type Forwarder struct {
	member      Member
	differences *difference.Set
	link        conns.Link
	tasks       *tasks.Group
	inFlight    atomic.Int64 // bytes
	mu          sync.Mutex   // orders take and Close
}

// New returns a Forwarder. It takes only the TLS settings from dialer.
func New(member Member, dialer client.Dialer, differences *difference.Set) *Forwarder {
	dialer.AccessKey, dialer.Key = "", nil
	return &Forwarder{member: member, differences: differences, link: conns.Link{Dialer: dialer}, tasks: tasks.New(clock.Real{})}
}

// Close fails the requests in flight.
func (f *Forwarder) Close() error {
	f.mu.Lock()
	f.tasks.Cancel()
	f.mu.Unlock()
	f.tasks.Stop()
	f.link.Disconnect()
	return nil
}

// Wrap returns a copy of routes that forwards what the broker's role would refuse.
func (f *Forwarder) Wrap(routes []remoting.Route) []remoting.Route {
	routes = slices.Clone(routes)
	for i, r := range routes {
		if r.Does.Forwarded() {
			routes[i].Handler = func(ex *remoting.Exchange) error {
				if f.member.Refusal() != nil && f.take(ex, r.Does) {
					return nil
				}
				return r.Handler(ex)
			}
		}
	}
	return routes
}

// take defers the exchange, unless too many are in flight. The gRPC proxy of this process finds the master itself.
func (f *Forwarder) take(ex *remoting.Exchange, does remoting.Effect) bool {
	if remoting.IsOwnProxy(ex.Conn) {
		return false
	}
	// RocketMQ's slaves accept users and settings, so a refusal would be the greater difference.
	if does != remoting.ChangesShared && !f.differences.Use(difference.SlavesForward) {
		return false
	}
	frame, request := remoting.AppendCommand(nil, &ex.Req), new(remoting.Command)
	size := int64(max(len(frame), minBytes))
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.tasks.Context().Err() != nil || f.inFlight.Load()+size > maxBytes || remoting.Decode(frame, request) != nil {
		return false
	}
	f.inFlight.Add(size)
	pending := ex.Defer()
	awaitTurn, passTurn := f.link.Queue()
	f.tasks.Go(func(context.Context) {
		defer f.inFlight.Add(-size)
		if response, err := f.call(request, awaitTurn, passTurn); err == nil {
			pending.Reply.CopyFrom(response)
		} else {
			pending.Reply.Fail(err)
		}
		pending.Send()
	})
	return true
}

func (f *Forwarder) call(request *remoting.Command, awaitTurn func(context.Context) error, passTurn func()) (*remoting.Command, error) {
	ctx, cancel := context.WithTimeout(f.tasks.Context(), timeout)
	defer cancel()
	defer passTurn()
	master, err := f.awaitMaster(Forwarded(request))
	if awaitTurn(f.tasks.Context()) != nil {
		return nil, tasks.ErrStopping
	}
	if err != nil {
		return nil, remoting.Errorf(remoting.ServiceNotAvailable, "%v", err)
	}
	var conn *client.Conn
	if err = ctx.Err(); err == nil { // a write after the deadline would break the connection
		conn, err = f.link.Connect(ctx, master)
	}
	if err != nil {
		return nil, remoting.Errorf(remoting.ServiceNotAvailable, "this slave cannot reach its master %s: %v", master, err)
	}
	request.Flag = flagForwarded // a oneway request gets an answer too, which frees its bytes
	response, err := conn.Forward(ctx, request, passTurn)
	if err != nil {
		return nil, remoting.Errorf(conns.UnansweredCode(request), "this slave got no answer from its master %s: %v", master, err)
	}
	return response, nil
}

// awaitMaster holds a request while the master changes. Clients retry without a pause, so an immediate refusal would use
// up their attempts.
func (f *Forwarder) awaitMaster(forwarded bool) (string, error) {
	ctx, cancel := context.WithTimeout(f.tasks.Context(), holdTime)
	defer cancel()
	for {
		changed, refusal := f.member.Changed(), f.member.Refusal()
		if refusal == nil {
			return "", errors.New("this broker has just become ready: send again")
		}
		if master, slave := f.member.Master(); slave && master != "" && !forwarded {
			return master, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return "", refusal
		}
	}
}
