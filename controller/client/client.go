// Package client (internal to WheelMQ) sends the requests of brokers and operators to a group of controllers, WheelMQ's
// or RocketMQ's.
//
// A Client keeps one connection to each controller. Heartbeats go to all of them, so that a new leader knows immediately who
// is alive. Other requests go to the leader. A controller treats a closed connection as a broker failure, so a request that
// times out leaves its connection open.
package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/remoting"
	wire "github.com/wheelmq/wheelmq/remoting/client"
)

// ErrNoLeader means that no leader took the request, which therefore had no effect.
var ErrNoLeader = errors.New("no controller is the leader")

// maxLinks bounds the controllers that a Client learns from others.
const maxLinks = 16

// Options configures a Client.
type Options struct {
	Addrs  []string // host:port; a leader that is not listed is learned from the others
	Dialer wire.Dialer

	// Heartbeat, if set, returns the next heartbeat, or false to send none. It is called concurrently.
	Heartbeat         func() (remoting.ControllerHeartbeatRequest, bool)
	HeartbeatInterval time.Duration // 1 s if zero
	// Application, if set, is like Heartbeat for the time in which a broker with messages is not a member of its group.
	Application func() (remoting.ControllerHeartbeatRequest, bool)
	// OnClosed, if set, is called when the connection to any controller has ended. That controller may now elect
	// another master. OnClosed must not block.
	OnClosed func(addr string)
}

// Client is safe for concurrent use.
type Client struct {
	opts   Options
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu     sync.Mutex // guards the fields below, and those of the links
	links  []*link
	leader *link
	found  chan struct{} // closed and replaced when a leader is found
}

// New returns a Client, which connects in the background until Close.
func New(opts Options) *Client {
	opts.HeartbeatInterval = cmp.Or(opts.HeartbeatInterval, time.Second)
	c := &Client{opts: opts, found: make(chan struct{})}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, addr := range opts.Addrs {
		c.addLink(addr)
	}
	return c
}

// Close ends the connections. If the broker is a master, the controllers elect another.
func (c *Client) Close() {
	c.cancel()
	c.wg.Wait()
}

// Leader returns the leader's address, or "" if none is known.
func (c *Client) Leader() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.leader == nil {
		return ""
	}
	return c.leader.addr
}

// addLink connects to a controller unless it is known. The caller holds mu.
func (c *Client) addLink(addr string) {
	if slices.ContainsFunc(c.links, func(l *link) bool { return l.addr == addr }) {
		return
	}
	l := &link{addr: addr, ask: tasks.NewSignal(), problem: errors.New("no response yet")}
	c.links = append(c.links, l)
	c.wg.Go(func() { c.watch(l) })
}

// heard records a controller's answer to the question who leads.
func (c *Client) heard(l *link, meta remoting.ControllerMetadata, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	first := l.problem != errFollower
	l.problem = cmp.Or(err, errFollower)
	switch {
	case err == nil && meta.IsLeader:
		c.leader = l
		close(c.found)
		c.found = make(chan struct{})
	case c.leader == l:
		c.leader = nil
	case c.leader == nil && !first && meta.LeaderAddress != "" && len(c.links) < maxLinks:
		// Not at the first answer: the leader may be listed under another name and about to answer.
		c.addLink(meta.LeaderAddress)
	}
}

var errFollower = errors.New("not the leader")

// awaitLeader asks all controllers repeatedly until one of them leads.
func (c *Client) awaitLeader(ctx context.Context) (*link, *wire.Conn, error) {
	for {
		c.mu.Lock()
		leader, found, links := c.leader, c.found, c.links
		c.mu.Unlock()
		if leader != nil {
			if conn := leader.conn.Load(); conn.Err() == nil && ctx.Err() == nil {
				return leader, conn, nil
			}
		}
		select {
		case <-found:
		case <-time.After(searchInterval):
			for _, l := range links {
				l.ask.Wake()
			}
		case <-ctx.Done():
			return nil, nil, c.noLeader()
		case <-c.ctx.Done():
			return nil, nil, fmt.Errorf("%w: the client is closed", ErrNoLeader)
		}
	}
}

func (c *Client) noLeader() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	problems := collect.Map(c.links, func(l *link) string { return fmt.Sprintf("%s: %v", l.addr, l.problem) })
	return fmt.Errorf("%w (%s)", ErrNoLeader, strings.Join(problems, "; "))
}

// exchange sends a request to the leader. It repeats the request only if a controller refused it as a follower.
func (c *Client) exchange(ctx context.Context, code int32, h remoting.Header, body []byte) (*remoting.Command, error) {
	for {
		leader, conn, err := c.awaitLeader(ctx)
		if err != nil {
			return nil, err
		}
		// The answer then proves that the leader has a heartbeat as recent as the request.
		c.beat(conn)
		reply, err := conn.Exchange(ctx, code, rpc.Ext(h), body)
		if err == nil && reply.Code != remoting.ControllerNotLeader {
			return reply, nil
		}
		c.heard(leader, remoting.ControllerMetadata{}, err)
		if err != nil {
			return nil, fmt.Errorf("controller %s: %w", leader.addr, err)
		}
	}
}
