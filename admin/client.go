package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/internal/base/conns"
	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/internal/text/typedlist"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

// Errors to test with errors.Is. Package control has the same values.
var (
	ErrNotFound = errors.New("not found") // a topic, a group, a user or a message does not exist
	ErrInvalid  = errors.New("invalid")   // a user, a permission or an attribute is malformed
	ErrRefused  = errors.New("refused")   // a change of users is not possible now
)

// UnreachableError reports that a server did not answer.
type UnreachableError struct {
	Addr string // host:port
	Err  error
}

// Error implements error.
func (e *UnreachableError) Error() string {
	return fmt.Sprintf("%s does not respond: %v", e.Addr, e.Err)
}

// Unwrap returns the cause.
func (e *UnreachableError) Unwrap() error { return e.Err }

// DefaultTimeout bounds one request.
const DefaultTimeout = 5 * time.Second

// Options configure a Client.
type Options struct {
	NameServers []string      // host:port, asked in this order
	Timeout     time.Duration // of one request; 0: DefaultTimeout
	Dialer      client.Dialer
	Local       *Local // replaces the options above
	// StoredBodies leaves the compressed bodies in lists to Message.Decompress. Otherwise a list has the content of its
	// first bodies, within a bound.
	StoredBodies bool
	// LeftOut, if set, is told each time that a result or a change omits a broker group. Calls may be concurrent.
	LeftOut func(broker string, cause error)
	// SkipSilent leaves out the masters that do not answer when they are first listed, if others do.
	SkipSilent bool
}

// Client queries name servers and brokers over one connection each. It is safe for concurrent use.
type Client struct {
	opts    Options
	fixed   []Broker // if set, they replace the name servers
	cluster string   // of the fixed brokers, if it is known
	peers   []string // the name servers among which BestInformed has chosen
	*connections
}

type connections struct {
	names  sync.Map // of the masters that name servers have listed, by address
	probes sync.Map // functions that return the result of a probe, by address

	sharedPorts sync.Map // *sharedPort by a broker's advertised address

	pool conns.Pool
}

// New returns a Client that connects on first use.
func New(opts Options) *Client {
	if opts.Timeout <= 0 {
		opts.Timeout = DefaultTimeout
	}
	opts.Dialer = opts.Dialer.Via(opts.NameServers)
	c := &Client{opts: opts, connections: new(connections)}
	if opts.Local != nil {
		c.fixed = []Broker{opts.Local.Broker}
	}
	return c
}

// ParseNameServers reads "host:port;host:port", RocketMQ's form of namesrvAddr. Commas and blanks separate too.
func ParseNameServers(text string) (addrs []string, err error) {
	for _, addr := range typedlist.Split(text) {
		if !strings.Contains(addr, ":") {
			return nil, fmt.Errorf("admin: name server %q: expected host:port", addr)
		}
		addrs = append(addrs, addr)
	}
	if len(addrs) == 0 {
		return nil, errors.New("admin: no name server was specified: expected host:port")
	}
	return addrs, nil
}

// Close closes all connections.
func (c *Client) Close() error {
	c.pool.Retain(nil)
	return nil
}

// exchange sends one request and returns the answer, whatever its code is.
func (c *Client) exchange(ctx context.Context, addr string, code int32, h remoting.Header, body []byte) (*remoting.Command, error) {
	return c.exchangeHeld(ctx, addr, code, h, body, 0)
}

// exchangeHeld is exchange with extra time for a request that the server may hold.
func (c *Client) exchangeHeld(
	ctx context.Context, addr string, code int32, h remoting.Header, body []byte, held time.Duration,
) (*remoting.Command, error) {
	ext := rpc.Ext(h)
	if ext.Value("queueId") != nil || ext.Value("e") != nil {
		ext.Bool("lo", false) // the physical queues of a static topic
	}
	return c.call(ctx, addr, code, ext, body, held)
}

func (c *Client) call(ctx context.Context, addr string, code int32, ext *remoting.ExtWriter, body []byte, held time.Duration) (*remoting.Command, error) {
	if c.isLocal(addr) {
		return c.opts.Local.Call(ctx, code, ext, body)
	}
	conn, err := c.connect(ctx, addr)
	if err != nil {
		return nil, c.unreachable(addr, err)
	}
	waiting, cancel := context.WithTimeout(ctx, c.opts.Timeout+held)
	defer cancel()
	reply, err := conn.Exchange(waiting, code, ext, body)
	if err != nil {
		return nil, c.unreachable(addr, err)
	}
	if code == remoting.GetRouteInfoByTopic || code == remoting.GetBrokerClusterInfo {
		c.noteSharedPort(addr, reply)
	}
	return reply, nil
}

// unreachable names the broker group too, if the address is a master's.
func (c *Client) unreachable(addr string, cause error) error {
	if name, known := c.names.Load(addr); known {
		return fmt.Errorf("%s at %w", name, &UnreachableError{addr, cause})
	}
	return &UnreachableError{addr, cause}
}

// ask is exchange that returns a *remoting.Error for any code but success.
func (c *Client) ask(ctx context.Context, addr string, code int32, h remoting.Header, body []byte) (*remoting.Command, error) {
	return succeeded(c.exchange(ctx, addr, code, h, body))
}

// Request sends any request to one server. The header may be nil. Any response code but success is a *remoting.Error,
// which comes with the response.
func (c *Client) Request(ctx context.Context, addr string, code int32, h remoting.Header, body []byte) (*remoting.Command, error) {
	response, err := c.exchange(ctx, addr, code, h, body)
	_, err = succeeded(response, err)
	return response, err
}

// askSlow is ask with extra time and without a body.
func (c *Client) askSlow(ctx context.Context, addr string, code int32, h remoting.Header, work time.Duration) (*remoting.Command, error) {
	return succeeded(c.exchangeHeld(ctx, addr, code, h, nil, work))
}

// succeeded converts a refusal into an error.
func succeeded(reply *remoting.Command, err error) (*remoting.Command, error) {
	if err != nil {
		return nil, err
	}
	if reply.Code != remoting.Success {
		return nil, &remoting.Error{Code: reply.Code, Remark: firstLine(reply.Remark)}
	}
	return reply, nil
}

// read calls ask and decodes the JSON body.
func (c *Client) read(ctx context.Context, addr string, code int32, h remoting.Header, got any) error {
	reply, err := c.ask(ctx, addr, code, h, nil)
	if err != nil || len(reply.Body) == 0 {
		return err
	}
	if err := fastjson.Unmarshal(reply.Body, got); err != nil {
		return fmt.Errorf("admin: decode the response from %s to request code %d: %w", addr, code, err)
	}
	return nil
}

// readNameServer calls read on the first name server that answers.
func (c *Client) readNameServer(ctx context.Context, code int32, h remoting.Header, got any) error {
	var errs []error
	for _, addr := range c.opts.NameServers {
		err := c.read(ctx, addr, code, h, got)
		notReady := code == remoting.GetRouteInfoByTopic && hasCode(err, remoting.SystemError)
		if !notReady && !errors.As(err, new(*UnreachableError)) {
			return err
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// firstLine drops the FAQ link that RocketMQ appends to remarks.
func firstLine(remark string) string {
	line, _, _ := strings.Cut(remark, "\n")
	return strings.TrimSpace(line)
}

// hasCode reports whether err is a refusal with one of the codes.
func hasCode(err error, codes ...int32) bool {
	var refusal *remoting.Error
	return errors.As(err, &refusal) && slices.Contains(codes, refusal.Code)
}

// unless returns nil for a refusal with one of the codes, and otherwise err.
func unless(err error, codes ...int32) error {
	if hasCode(err, codes...) {
		return nil
	}
	return err
}

// failedOn names the object and the broker of a change that has failed. It returns nil for nil.
func failedOn(b Broker, kind, name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("admin: %s %q on %s: %w", kind, name, b.Name, err)
}

// jsonBody encodes the body of a request. nil means no body.
func jsonBody(content any) (body []byte) {
	if content != nil {
		body, _ = json.Marshal(content) // plain data cannot fail
	}
	return body
}
