package ha

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/failover/truncation"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/transport"
)

const (
	dialTimeout = 2 * time.Second
	minBackoff  = 20 * time.Millisecond
	maxBackoff  = 500 * time.Millisecond
	// warnInterval is how often a lasting failure is logged.
	warnInterval = 30 * time.Second
)

// Errors after which a slave cannot follow with the log that it has. Its store is unchanged.
var (
	ErrOutrun   = truncation.ErrOutrun
	ErrDiverged = truncation.ErrDiverged
)

// Master describes the broker to follow.
type Master struct {
	Addr   string // of its replication port
	Native bool   // it is WheelMQ, and tells the next two fields itself
	// FileSize is the master's mappedFileSizeCommitLog, and MinOffset the start of the master's log. FileSize 0 means that
	// both are unknown; RocketMQ's plain master then sends only the last file to an empty slave.
	FileSize, MinOffset int64
	Epoch               int32 // its epoch according to the controller
}

// ClientOptions configure a Client.
type ClientOptions struct {
	Store    *store.Store // must be following
	Epochs   *Epochs      // nil in plain mode
	Group    string       // brokerName
	BrokerID int64
	// Resolve finds the master before every attempt to connect.
	Resolve func(ctx context.Context) (Master, error)
	// Learner keeps the master from counting on this slave. RocketMQ's plain master counts every slave.
	Learner      bool
	FromLastFile bool          // syncFromLastFile
	Housekeeping time.Duration // haHousekeepingInterval
	// Seeds says that the caller can copy a native master's store. An empty slave then gets ErrOutrun if that master
	// has deleted log, because far timers outlive it. FromLastFile overrides it.
	Seeds bool
	// TLS and the keys are optional, and apply to a native master.
	TLS                  func() *tls.Config
	AccessKey, SecretKey string
	Log                  logrus.FieldLogger
}

// Client is the slave's side of replication.
type Client struct {
	opts ClientOptions
	rate meter

	mu     sync.Mutex // guards the fields below
	status ClientStatus
	level  time.Time // when the log last reached the master's
}

// NewClient returns a Client that does nothing until Run.
func NewClient(opts ClientOptions) *Client {
	opts.Housekeeping = cmp.Or(opts.Housekeeping, defaultHousekeeping)
	return &Client{opts: opts, level: time.Now()}
}

// Run follows the master and reconnects after failures. It returns nil when ctx ends, or an error that wraps
// store.ErrReopen, ErrOutrun or ErrDiverged. It may be called again after it has returned.
func (c *Client) Run(ctx context.Context) error {
	var warned time.Time
	for backoff := minBackoff; ; backoff = min(2*backoff, maxBackoff) {
		began := time.Now()
		err := c.attempt(ctx)
		final := errors.Is(err, store.ErrReopen) || errors.Is(err, ErrOutrun) || errors.Is(err, ErrDiverged)
		if !final && ctx.Err() != nil {
			err = nil
		}
		c.mu.Lock()
		if c.status.Connected && time.Since(began) > maxBackoff {
			backoff, warned = minBackoff, time.Time{}
		}
		c.status.Connected = false
		c.status.CaughtUp = false
		c.status.Err = err
		c.mu.Unlock()
		if final || err == nil {
			return err
		}
		if time.Since(warned) >= warnInterval {
			warned = time.Now()
			c.opts.Log.WithError(err).Warn("cannot replicate the master's log; retrying")
		}
		if !tasks.Pause(ctx, backoff) {
			return nil
		}
	}
}

// attempt follows one master until something fails.
func (c *Client) attempt(ctx context.Context) error {
	// A slave that cannot write stays away, or the master would wait for it again and again.
	if err := c.opts.Store.Replicable(); err != nil {
		return fmt.Errorf("ha: %w", err)
	}
	master, err := c.opts.Resolve(ctx)
	if err != nil {
		return fmt.Errorf("ha: find the master: %w", err)
	}
	c.mu.Lock()
	c.status.MasterAddr, c.status.Native = master.Addr, master.Native
	c.mu.Unlock()
	search := truncation.Unknown
	for err = search; errors.As(err, &search); {
		err = c.follow(ctx, master, search)
	}
	return fmt.Errorf("ha: master %s: %w", master.Addr, err)
}

// follow runs one connection.
func (c *Client) follow(ctx context.Context, master Master, search truncation.DiffersAt) error {
	dialer := net.Dialer{Timeout: dialTimeout}
	conn, err := dialer.DialContext(ctx, "tcp", master.Addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // the next read reports the error
	return c.receive(transport.Direct(conn), master, search)
}

func (c *Client) receive(conn net.Conn, master Master, search truncation.DiffersAt) error {
	w := newWire(conn, c.opts.Housekeeping)
	remote, err := c.handshake(w, master)
	if err != nil {
		return err
	}
	r := &receiver{client: c, store: c.opts.Store, wire: w, master: remote}
	own := truncation.Slave{
		Begin: r.store.MinCommitLogOffset(), End: r.store.LogEnd(), FileSize: r.store.CommitLogFileSize(),
		RecordStart: r.store.RecordStart, Controlled: c.opts.Epochs != nil,
	}
	if own.Controlled {
		own.Epochs = c.opts.Epochs.List()
	}
	r.overlap, err = truncation.Find(own, truncation.Master{
		Begin: remote.MinOffset, End: remote.end, Epochs: remote.epochs, Elected: remote.Epoch,
		Native: remote.Native, Foreign: remote.foreign,
	}, search)
	if err != nil {
		return err
	}
	return r.run()
}

// masterLog is what a slave knows of its master's log before the transfer.
type masterLog struct {
	Master
	history      // the end is maxOffset if the master does not tell it
	foreign bool // the stores have different identities
}

// handshake introduces the slave and takes over the master's file size and identity.
func (c *Client) handshake(w *wire, master Master) (m masterLog, err error) {
	o := &c.opts
	master.MinOffset = max(master.MinOffset, 0) // RocketMQ says -1 before its first log file
	m = masterLog{Master: master, history: history{end: maxOffset}}
	w.native, w.plain = master.Native, !master.Native && o.Epochs == nil
	var origin store.Origin
	if master.Native {
		w.timeout = min(w.timeout, nativeTimeout)
		l := login{Group: o.Group, Controlled: o.Epochs != nil, AccessKey: o.AccessKey}
		told, err := w.logIn(c.tlsConfig(master.Addr), l, o.SecretKey)
		if err != nil {
			return m, err
		}
		m.FileSize = told.FileSize
		m.MinOffset = told.MinOffset
		m.foreign = told.StoreEpoch != o.Store.Epoch()
		if o.Store.LogEnd() == 0 { // later, the services' files depend on the identity
			origin.Epoch = told.StoreEpoch
		}
	}
	origin.FileSize = m.FileSize
	if err = o.Store.Adopt(origin); errors.Is(err, store.ErrMismatch) {
		return m, fmt.Errorf("%w: %w", err, ErrDiverged)
	}
	if err != nil || w.plain {
		return m, err
	}
	if err = w.writeHello(hello{o.FromLastFile, o.Learner, o.BrokerID}); err == nil {
		m.history, err = w.readHistory()
	}
	return m, err
}

func (c *Client) tlsConfig(addr string) *tls.Config {
	if c.opts.TLS == nil {
		return nil
	}
	config := c.opts.TLS().Clone()
	if host, _, err := net.SplitHostPort(addr); err == nil && config != nil && config.ServerName == "" {
		config.ServerName = host
	}
	return config
}
