package expiry

import (
	"context"
	"maps"
	"math/bits"
	"sync"

	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/model/ttl"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

const (
	// blockSize is the number of neighbouring records whose state is renewed together.
	blockSize = 256
	// blocksAtOnce bounds the blocks that one call of Backlog reads. The rest is read in the background.
	blocksAtOnce = 256
)

// block has a bit for each expired record among blockSize neighbours. An outdated block counts too few.
type block struct {
	expired [blockSize / 64]uint64
	seen    int64 // the queue offset below which the records were read
	until   int64 // when the next of these records expires
}

// queueIndex holds the blocks of a queue for all groups, by offset / blockSize.
type queueIndex struct {
	mu       sync.Mutex // guards all below
	queue    *store.ConsumeQueue
	changes  int64 // topic.Table.MessageTTLChanges
	lowest   int64 // no block has a lower number
	blocks   map[int64]block
	renewing bool
}

type queueKey struct {
	topic   string
	queueID int32
}

// index holds the blocks of the marked queues that somebody has asked about.
type index struct {
	mu      sync.Mutex
	queues  map[queueKey]*queueIndex
	renewal sync.Mutex // one queue at a time is read in the background
}

func (x *index) of(q *store.ConsumeQueue) *queueIndex {
	if lightname.Is(q.Topic()) {
		return new(queueIndex) // not cached: light queues are short, and there may be millions
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	key := queueKey{q.Topic(), q.QueueID()}
	if x.queues[key] == nil {
		collect.Put(&x.queues, key, new(queueIndex))
	}
	return x.queues[key]
}

func (x *index) forget(topicName string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	maps.DeleteFunc(x.queues, func(key queueKey, _ *queueIndex) bool { return key.topic == topicName })
}

// Backlog counts the expired records in the offsets [from, to) of a queue, and returns the first offset that is not
// expired, or to. Right after many records have expired, the count may be too low. It may wait for the disk, and accepts
// a nil Service.
func (s *Service) Backlog(q *store.ConsumeQueue, from, to int64) (expired, firstAlive int64) {
	if from >= to || !s.MayExpire(q.Topic()) {
		return 0, from
	}
	firstAlive = from
	if ms := s.opts.Topics.MessageTTL([]byte(q.Topic())); ms > 0 {
		// A time to live never starts after the store time, so all older records are expired.
		firstAlive = min(max(from, s.opts.Store.OffsetByTime(q, s.now()-ms+1, false)), to)
	}
	expired = firstAlive - from
	if !s.marks.has(q.Topic()) && !lightname.Is(q.Topic()) {
		return expired, firstAlive
	}
	x := s.index.of(q)
	x.mu.Lock()
	defer x.mu.Unlock()
	if rest := s.renew(x, q, firstAlive, to, blocksAtOnce); rest < to && !x.renewing && !lightname.Is(q.Topic()) {
		x.renewing = s.tasks.Go(func(ctx context.Context) { s.renewAll(ctx, x, q, rest, to) })
	}
	more, firstAlive := x.count(firstAlive, to)
	return expired + more, firstAlive
}

func (s *Service) renewAll(ctx context.Context, x *queueIndex, q *store.ConsumeQueue, from, to int64) {
	s.index.renewal.Lock()
	defer s.index.renewal.Unlock()
	for more := true; more; {
		x.mu.Lock()
		from = s.renew(x, q, from, to, 1)
		more = from < to && ctx.Err() == nil
		x.renewing = more
		x.mu.Unlock()
	}
}

// renew reads outdated blocks of [from, to), no more than most, and returns the offset reached. x.mu is held.
func (s *Service) renew(x *queueIndex, q *store.ConsumeQueue, from, to int64, most int) int64 {
	x.follow(q, s.opts.Topics.MessageTTLChanges())
	now := s.now()
	for n := max(from/blockSize, x.lowest); n*blockSize < to; n++ {
		b, end := x.blocks[n], min((n+1)*blockSize, to)
		if b.until > now && b.seen >= end {
			continue
		}
		if most == 0 {
			return n * blockSize
		}
		most--
		if b.until <= now {
			b.seen, b.until = n*blockSize, ttl.Never
		}
		s.read(&b, q, end, now)
		x.blocks[n] = b
	}
	return to
}

// follow drops the blocks below the queue's start, or all blocks if the queue or any message.ttl has changed.
func (x *queueIndex) follow(q *store.ConsumeQueue, changes int64) {
	lowest := q.Min() / blockSize
	if x.queue != q || x.changes != changes {
		x.queue, x.changes = q, changes
		x.blocks = make(map[int64]block)
	} else if lowest > x.lowest {
		maps.DeleteFunc(x.blocks, func(n int64, _ block) bool { return n < lowest })
	}
	x.lowest = lowest
}

// read brings a block up to a queue offset. A record that cannot be read counts as alive.
func (s *Service) read(b *block, q *store.ConsumeQueue, end, now int64) {
	var v message.View
	for ; b.seen < end; b.seen++ {
		word, bit := &b.expired[b.seen%blockSize/64], uint64(1)<<(b.seen%64)
		if *word&bit != 0 {
			continue
		}
		if at := s.endAt(q, b.seen, &v); at <= now {
			*word |= bit
		} else {
			b.until = min(b.until, at)
		}
	}
}

func (s *Service) endAt(q *store.ConsumeQueue, offset int64, v *message.View) (end int64) {
	end = ttl.Never
	var fault error
	defer store.CatchFault(&fault)
	u, ok := q.Unit(offset)
	if !ok {
		return end
	}
	s.opts.Store.Await(u.CommitLogOffset, u.Size)
	record, err := s.opts.Store.Peek(u.CommitLogOffset, u.Size)
	if err != nil {
		return end
	}
	defer record.Release()
	if v.Parse(record.Bytes) != nil {
		return end
	}
	return s.End(v)
}

// count is Backlog from the blocks. x.mu is held.
func (x *queueIndex) count(from, to int64) (expired, firstAlive int64) {
	firstAlive = to
	for base := from / blockSize * blockSize; base < to; base += blockSize {
		for i, word := range x.blocks[base/blockSize].expired {
			first := base + 64*int64(i)
			asked := lowBits(to-first) &^ lowBits(from-first)
			expired += int64(bits.OnesCount64(word & asked))
			if alive := asked &^ word; alive != 0 {
				firstAlive = min(firstAlive, first+int64(bits.TrailingZeros64(alive)))
			}
		}
	}
	return expired, firstAlive
}

// lowBits returns a word whose lowest n bits are set.
func lowBits(n int64) uint64 { return 1<<min(max(n, 0), 64) - 1 }
