package exchangelog

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/remoting"
)

// DefaultSize is how many exchanges are kept.
const DefaultSize = 50

const (
	// routinePlaces is the number of rows reserved for routine requests when the log is full.
	routinePlaces = 10
	// maxRoutine and maxNames bound the memory for short-lived clients.
	maxRoutine = 1000
	maxNames   = 10_000
	maxOpen    = 10_000
)

// Exchange is one request and its answer.
type Exchange struct {
	At       time.Time // real time
	Server   string    // broker or namesrv
	Client   string    // host:port, and the client ID after the first heartbeat
	Code     int32
	Name     string // RocketMQ's constant, e.g. SEND_MESSAGE_V2
	Topic    string // of the request
	Group    string
	QueueID  string
	Offset   string // the stored or committed offset, or a pull's requested and next offset: 3->5
	Result   string // the response code's name, or held, dropped, closed, oneway; ×12 counts repeats
	Remark   string
	Duration time.Duration // until the answer left, or until now; without a rule's delay
	Fault    string        // ID of the rule that applied
}

// Options configures a Log.
type Options struct {
	WireClock clock.Clock
	Size      int // exchanges kept; 0: DefaultSize
}

// Log keeps the last exchanges. It outlives restarts of the servers that it listens to; its
// methods are safe for concurrent use.
type Log struct {
	opts Options

	mu      sync.Mutex // guards the fields below and every entry
	seq     int64
	ring    []*entry // non-routine entries, oldest at head
	head    int
	open    map[*entry]struct{} // not answered
	routine map[routineKey]*entry
	names   map[uint64]string // client IDs by connection
}

// entry is an open or finished exchange.
type entry struct {
	log     *Log
	conn    remoting.Conn // nil after the reply, like plan
	plan    *remoting.Plan
	connID  uint64 // 0 for a gRPC client, whose polls each have their own
	grpcID  string
	addr    netip.AddrPort
	oneway  bool
	seq     int64
	started int64 // ms
	times   int   // repeats of a routine request
	x       Exchange
}

// routineKey identifies the exchanges that share a row.
type routineKey struct {
	server              string
	conn                uint64
	code                int32
	grpcID              string
	topic, group, queue string
}

// New returns an empty Log.
func New(opts Options) *Log {
	if opts.Size <= 0 {
		opts.Size = DefaultSize
	}
	l := &Log{opts: opts}
	l.reset()
	return l
}

func (l *Log) reset() {
	l.ring, l.head = nil, 0
	l.open, l.routine = make(map[*entry]struct{}), make(map[routineKey]*entry)
	l.names = make(map[uint64]string)
}

// Clear removes all entries.
func (l *Log) Clear() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reset()
}

// Before returns the router step that records a server's exchanges under the given name. It must be the first step.
func (l *Log) Before(server string) remoting.Step {
	return func(ex *remoting.Exchange, _ *remoting.Route) error {
		e := &entry{
			log: l, conn: ex.Conn, plan: ex.Plan(), connID: ex.Conn.ID(), addr: ex.Conn.RemoteAddr(), oneway: ex.Req.IsOneway(),
			started: l.opts.WireClock.NowMillis(),
		}
		e.x = Exchange{Server: server, Code: ex.Req.Code, Name: remoting.RequestCodeName(ex.Req.Code)}
		if conn, ok := ex.Conn.(interface{ GRPCClientID() string }); ok {
			e.connID, e.grpcID = 0, cmp.Or(conn.GRPCClientID(), "proxy")
		}
		e.readRequest(&ex.Req)
		e.plan.OnReply = e.answered
		l.begin(e, clientID(&ex.Req))
		return nil
	}
}

func (l *Log) begin(e *entry, id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.seq++
	e.seq = l.seq
	if id != "" {
		if len(l.names) >= maxNames {
			clear(l.names)
		}
		l.names[e.connID] = id
	}
	if len(l.open) >= maxOpen {
		l.dropClosed()
	}
	l.open[e] = struct{}{}
}

// dropClosed removes the open entries of closed connections. The caller holds mu.
func (l *Log) dropClosed() {
	maps.DeleteFunc(l.open, func(e *entry, _ struct{}) bool { return e.conn.Closed() })
}

// answered is the plan's OnReply.
func (e *entry) answered(reply *remoting.Reply) {
	l := e.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, open := l.open[e]; !open {
		return // cleared meanwhile
	}
	delete(l.open, e)
	e.readReply(reply, l.opts.WireClock.NowMillis())
	routine := e.isRoutine(reply.Code)
	e.conn, e.plan = nil, nil
	if routine {
		l.keepRoutine(e)
		return
	}
	if len(l.ring) < l.opts.Size {
		l.ring = append(l.ring, e)
		return
	}
	l.ring[l.head] = e
	l.head = (l.head + 1) % len(l.ring)
}

func (l *Log) keepRoutine(e *entry) {
	key := e.key()
	e.times = 1
	if old := l.routine[key]; old != nil {
		e.times = old.times + 1
	} else if len(l.routine) >= maxRoutine {
		clear(l.routine)
	}
	l.routine[key] = e
}

func (e *entry) key() routineKey {
	return routineKey{e.x.Server, e.connID, e.x.Code, e.grpcID, e.x.Topic, e.x.Group, e.x.QueueID}
}

// Last returns the last exchanges, oldest first: the open ones, the non-routine ones, and as many routine ones as
// fit.
func (l *Log) Last() []Exchange {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dropClosed()
	telling, rest := slices.Clone(l.ring), make([]*entry, 0, len(l.open)+len(l.routine))
	for e := range l.open {
		if e.isPoll() {
			rest = append(rest, e)
		} else {
			telling = append(telling, e)
		}
	}
	rest = slices.AppendSeq(rest, maps.Values(l.routine))
	byAge := func(a, b *entry) int { return cmp.Compare(a.seq, b.seq) }
	slices.SortFunc(telling, byAge)
	slices.SortFunc(rest, byAge)
	places := max(min(routinePlaces, l.opts.Size/5), l.opts.Size-len(telling))
	rest = rest[max(0, len(rest)-places):]
	telling = telling[max(0, len(telling)-(l.opts.Size-len(rest))):]
	all := append(telling, rest...)
	slices.SortFunc(all, byAge)
	list := make([]Exchange, len(all))
	for i, e := range all {
		list[i] = l.row(e)
	}
	return list
}
