package proxy

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/memory"
	"github.com/wheelmq/wheelmq/proxy/session"
)

// refusalTime is how long a server that turns its clients away accepts none. It then accepts them for as long: a
// client without another endpoint would otherwise back off for up to two minutes.
const refusalTime = 2 * time.Second

// admission decides how long connections are kept.
type admission struct {
	parent    context.Context
	wireClock clock.Clock

	mu           sync.Mutex // guards the fields below
	open         context.Context
	end          context.CancelFunc
	turnedAwayMs int64
}

// turnAway closes the current connections, unless it has done so lately, and reports whether it did.
func (a *admission) turnAway() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.open == nil || a.sinceTurnedAway() < 2*refusalTime {
		return false
	}
	a.end()
	a.open, a.turnedAwayMs = nil, a.wireClock.NowMillis()
	return true
}

// sinceTurnedAway is never negative, so that a clock that is set back does not keep the clients out.
func (a *admission) sinceTurnedAway() time.Duration {
	return millis(a.wireClock.NowMillis() - a.turnedAwayMs).Abs()
}

// admit returns the context that closes a new connection, or nil to refuse it.
func (a *admission) admit() context.Context {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.open == nil && a.sinceTurnedAway() >= refusalTime {
		a.open, a.end = context.WithCancel(a.parent)
	}
	return a.open
}

// listener hands out session.Connections.
type listener struct {
	net.Listener
	admission *admission
	budget    *memory.Budget
}

func (l listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if open := l.admission.admit(); open != nil {
			if metered := newMeter(conn, l.budget); metered != nil {
				return session.NewConnection(open, metered), nil
			}
		}
		// Without the HTTP/2 preface the client counts the address as failed.
		_ = conn.Close()
	}
}
