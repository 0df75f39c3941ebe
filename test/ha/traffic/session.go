package traffic

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/test/ha/group"
	"github.com/wheelmq/wheelmq/test/wire"
)

const (
	dialTimeout = time.Second
	// callTimeout outlasts a freeze, so that a master that wakes up can still acknowledge.
	callTimeout = 15 * time.Second
	retryPause  = 50 * time.Millisecond
	routeEvery  = 50 * time.Millisecond
)

// target returns the address to use, and a context that ends when the address is outdated.
type target func() (string, context.Context)

func fixed(ctx context.Context, addr string) target {
	return func() (string, context.Context) { return addr, ctx }
}

// inTurn returns the next address for each session.
func inTurn(ctx context.Context, addrs []string) target {
	sessions := 0
	return func() (string, context.Context) {
		sessions++
		return addrs[sessions%len(addrs)], ctx
	}
}

// session is the work of one client on one connection. It returns a step, which is repeated until it fails.
type session func(ctx context.Context, c *wire.Conn) (step func(context.Context) error, err error)

// clients is a set of clients that stop together.
type clients struct {
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
	note   func(client string, err error)
}

func newClients(note func(string, error)) *clients {
	ctx, cancel := context.WithCancel(context.Background())
	return &clients{ctx: ctx, cancel: cancel, note: note}
}

// start runs sessions with a target, one after the other.
func (c *clients) start(name string, to target, begin session) {
	c.wg.Go(func() {
		for c.ctx.Err() == nil {
			addr, current := to()
			c.note(name, fmt.Errorf("%s: %w", addr, runSession(c.ctx, current, addr, begin)))
			pause(c.ctx, retryPause)
		}
	})
}

func (c *clients) stop() {
	c.cancel()
	c.wg.Wait()
}

// runSession runs steps until ctx ends. The end of current also interrupts a step.
func runSession(ctx, current context.Context, addr string, begin session) error {
	var c *wire.Conn
	err := within(current, dialTimeout, func(ctx context.Context) (err error) {
		c, err = wire.OpenContext(ctx, addr)
		return err
	})
	if err != nil {
		return err
	}
	defer c.Close()
	var step func(context.Context) error
	err = within(current, callTimeout, func(ctx context.Context) (err error) {
		step, err = begin(ctx, c)
		return err
	})
	for err == nil {
		if err = ctx.Err(); err == nil {
			err = within(current, callTimeout, step)
		}
	}
	return err
}

func within(ctx context.Context, limit time.Duration, do func(context.Context) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return do(ctx)
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// call sends a request. A code other than 0 is an error.
func call(ctx context.Context, c *wire.Conn, code int, header map[string]string, body []byte) (*wire.Frame, error) {
	answer, err := c.Do(ctx, code, header, body)
	if err == nil && answer.Code != wire.Success {
		err = fmt.Errorf("request %d: %v", code, answer)
	}
	return answer, err
}

// router follows a group's master in the route of a topic.
type router struct {
	parent            context.Context
	topic, brokerName string

	mu      sync.Mutex
	addr    string
	current context.Context
	outdate context.CancelFunc
}

func (c *clients) startRouter(g *group.Group, topic string) *router {
	r := &router{parent: c.ctx, topic: topic, brokerName: g.BrokerName, addr: g.Brokers[0].Addr}
	r.current, r.outdate = context.WithCancel(c.ctx)
	c.start("route of "+g.BrokerName, inTurn(c.ctx, g.NameServers()), stepping(r.poll))
	return r
}

// master is a target.
func (r *router) master() (string, context.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.addr, r.current
}

// poll asks a name server.
func (r *router) poll(ctx context.Context, c *wire.Conn) error {
	pause(ctx, routeEvery)
	ctx, cancel := context.WithTimeout(ctx, dialTimeout) // another name server may answer
	defer cancel()
	header := map[string]string{"topic": r.topic, "acceptStandardJsonOnly": "true"}
	answer, err := call(ctx, c, wire.GetRouteByTopic, header, nil)
	if err != nil {
		return err
	}
	var route wire.Route
	err = json.Unmarshal(answer.Body, &route)
	for _, b := range route.Brokers {
		if b.BrokerName == r.brokerName {
			r.follow(b.Addrs["0"])
		}
	}
	return err
}

func (r *router) follow(addr string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if addr != "" && addr != r.addr {
		r.outdate()
		r.addr = addr
		r.current, r.outdate = context.WithCancel(r.parent)
	}
}
