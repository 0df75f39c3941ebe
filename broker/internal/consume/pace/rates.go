package pace

import (
	"context"
	"math"
	"sync"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/internal/cluster/peers"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/message"
)

// everywhere is a topic that every broker has.
const everywhere = message.TopicTimer

// Directory finds and calls the broker groups. A peers.Directory is one.
type Directory interface {
	Alone(topic string) bool
	Route(ctx context.Context, topic string) peers.Route
	Call(ctx context.Context, group string, code int32, request any, data []byte, response any) error
}

// RatesOptions configure Rates.
type RatesOptions struct {
	Self    string // brokerName
	Peers   Directory
	Standby bool // the broker is a slave until Promote
	Tasks   *tasks.Group
	Clock   clock.Clock // the message clock
	Log     logrus.FieldLogger
}

// Rates holds the buckets of a broker. Rates is idle without buckets, and is safe for concurrent use.
type Rates struct {
	opts      RatesOptions
	looking   *tasks.Loop
	borrowing *tasks.Loop
	asking    atomic.Bool // borrowing needs no waking

	mu      sync.Mutex // guards the fields below; taken before that of a Bucket
	buckets map[Key]*entry
	groups  map[string]*group // the other broker groups, and on a slave its own
	slave   bool
	slaves  int64 // of this group while no name server lists its master, else 0
	known   bool  // groups is up to date
	warned  bool  // the warning about unknown groups was logged
}

type entry struct {
	*Bucket
	// askedAt is when another broker last borrowed, on the wire clock, or 0 if this broker has the limit itself.
	askedAt int64
}

// NewRates returns Rates that share nothing before Start.
func NewRates(opts RatesOptions) *Rates {
	r := &Rates{opts: opts, slave: opts.Standby, buckets: make(map[Key]*entry), groups: make(map[string]*group)}
	r.looking, r.borrowing = opts.Tasks.NewLoop(r.look), opts.Tasks.NewLoop(r.borrow)
	return r
}

// Start begins to work with the other broker groups, until Tasks closes.
func (r *Rates) Start() {
	r.looking.Start()
	r.borrowing.Start()
}

// Set returns the bucket of a key, with a rate of up to config.MaxTPS. A key keeps its bucket until Remove.
func (r *Rates) Set(key Key, perSecond float64) *Bucket {
	r.mu.Lock()
	defer r.mu.Unlock()
	thousandths := int64(math.Round(perSecond * 1000))
	e := r.entry(key, thousandths/1000)
	e.askedAt = 0
	e.change(func() { e.perSecond, e.fraction = thousandths/1000, thousandths%1000 })
	return e.Bucket
}

// Remove forgets a key.
func (r *Rates) Remove(key Key) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.buckets, key)
}

// entry finds or adds a bucket. A new one is full if this broker's part is known. r.mu is held.
func (r *Rates) entry(key Key, perSecond int64) *entry {
	if e := r.buckets[key]; e != nil {
		return e
	}
	if len(r.buckets) == 0 {
		r.known = r.known || (r.opts.Peers.Alone(everywhere) && !r.slave)
		r.looking.Wake()
	}
	b := &Bucket{rates: r, perSecond: perSecond, parts: r.parts(), filled: r.opts.Clock.NowMillis()}
	b.tokens = b.capacity(b.filled)
	r.buckets[key] = &entry{Bucket: b, askedAt: r.opts.Tasks.Clock.NowMillis()}
	return r.buckets[key]
}

func (r *Rates) noteShort() {
	if !r.asking.Load() && !r.asking.Swap(true) {
		r.borrowing.Wake()
	}
}
