package slavesync

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/auth/users"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/remoting"
)

// Conn is a connection to a master; see remoting/client.Conn.
type Conn interface {
	Call(ctx context.Context, code int32, ext *remoting.ExtWriter, body []byte) (*remoting.Command, error)
	Close() error
}

// Options configure a Client.
type Options struct {
	*State
	Dial      func(ctx context.Context, addr string) (Conn, error)
	Users     func() *users.Directory // may be nil or return nil
	WireClock clock.Clock
	Log       logrus.FieldLogger
}

// Status describes the copying from the current master.
type Status struct {
	Synced bool  // every part has been applied at least once
	Polled bool  // the master logs no changes, so its tables are asked for
	AtMs   int64 // time of the last answer on the wire clock
	Err    error // why something is not being copied
	// AwaitsUsers means that the master answers, but changes have overtaken every copy of its users so far.
	AwaitsUsers bool
	// Tried means that the first round of copying has ended, with or without success.
	Tried bool
}

// Client is the replica's side. It is safe for concurrent use.
type Client struct {
	opts Options
	// topicsAsOf is the log offset below which the topic table knows the topics of all records, or -1.
	topicsAsOf atomic.Int64
	changesEnd int64 // the end of the last logged change; only TakeOver uses it

	mu      sync.Mutex // serializes changes of session; guards closed
	session atomic.Pointer[session]
	closed  bool
}

// NewClient returns a Client that follows nobody yet.
func NewClient(opts Options) *Client {
	c := &Client{opts: opts}
	c.topicsAsOf.Store(-1)
	opts.Offsets.SetStandby(true)
	return c
}

// Follow starts copying from the master at a remoting address; "" stops it. The replica's log must be a prefix of
// that master's.
func (c *Client) Follow(addr string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.session.Load(); old != nil {
		if old.addr == addr {
			return
		}
		old.stop()
		c.session.Store(nil)
	}
	if addr != "" && !c.closed {
		c.session.Store(startSession(c, addr))
	}
}

var errNoMaster = errors.New("slavesync: no master is followed")

// Sync copies everything once and waits until it is applied, which needs the master's whole log.
func (c *Client) Sync(ctx context.Context) error {
	s := c.session.Load()
	if s == nil {
		return errNoMaster
	}
	result := make(chan error, 1)
	for urgent := s.urgent; ; {
		select {
		case urgent <- syncRequest{ctx, result}:
			urgent = nil
		case err := <-result:
			return err
		case <-s.done:
			return errNoMaster
		case <-ctx.Done():
			return fmt.Errorf("slavesync: %w", ctx.Err())
		}
	}
}

// Status returns the state of the copying.
func (c *Client) Status() Status {
	if s := c.session.Load(); s != nil {
		return *s.status.Load()
	}
	return Status{}
}

// Close stops the copying for good.
func (c *Client) Close() error {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.Follow("")
	return nil
}

// TakeOver stops the copying and creates the topics that only the log knows. The store must lead already.
func (c *Client) TakeOver() error {
	if err := c.Close(); err != nil {
		return err
	}
	c.adoptTopics()
	return nil
}

// Promote calls TakeOver and activates the services of State.
//
// Deprecated: it knows only some of a broker's services. Use Broker.Promote.
func (c *Client) Promote() error {
	if err := c.TakeOver(); err != nil {
		return err
	}
	s := c.opts.State
	s.Offsets.SetStandby(false)
	return errors.Join(s.Park.Promote(), s.Levels.Promote(), s.Pops.Promote(), s.Transactions.Promote())
}
