package timer

import (
	"cmp"
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/broker/due"
)

// A peak is a topic with so many messages in one second that other topics would be late behind them. The loader takes a census
// of a large bucket, in steps, and then gives the peaks queues of their own. All messages of a topic are in one queue, which
// keeps their order. Until the census is complete, the bucket has a single queue.
const (
	censusFrom = 1 << 14          // waiting messages of a bucket
	censusStep = 1 << 15          // entries that a pass counts
	peakFrom   = deliverBatchSize // messages of a topic
	// maxPeakQueues bounds the memory of a bucket and the batches of a pass. The smallest peaks share the last queue.
	maxPeakQueues = 4
)

// census counts the entries of a bucket by topic.
type census struct {
	read   int // the entries before this index are counted
	counts map[topicHash]int
}

// findPeaks continues the census of the first bucket that needs one.
func (ld *loader) findPeaks(tl *timeline, p *due.Plan) {
	for _, b := range tl.loaded {
		needed := b.left >= censusFrom || (b.census.read > 0 && b.left > 0)
		if needed && b.peaks == nil && !ld.opts.InOrder {
			b.continueCensus()
			p.Again = true
			return
		}
	}
}

func (b *bucket) continueCensus() {
	c := &b.census
	if c.counts == nil {
		c.counts = make(map[topicHash]int)
	}
	for end := min(c.read+censusStep, len(b.entries)); c.read < end; c.read++ {
		if e := &b.entries[c.read]; e.state&linked != 0 {
			c.counts[e.topic]++
		}
	}
	if c.read == len(b.entries) {
		b.split(c.peaks())
	}
}

// peaks returns the topics that are peaks, the largest first.
func (c *census) peaks() []topicHash {
	maps.DeleteFunc(c.counts, func(_ topicHash, n int) bool { return n < peakFrom })
	return slices.SortedFunc(maps.Keys(c.counts), func(a, b topicHash) int { return cmp.Compare(c.counts[b], c.counts[a]) })
}

// split distributes the waiting messages. The largest peak keeps the existing chains, so that the fewest messages move.
func (b *bucket) split(peaks []topicHash) {
	b.census, b.peaks = census{}, make(map[topicHash]int, len(peaks))
	if len(peaks) == 0 {
		return
	}
	for n, topic := range peaks {
		b.peaks[topic] = min(1+n, maxPeakQueues)
	}
	all := b.queues[0]
	b.queues = make([]dueQueue, 1+min(len(peaks), maxPeakQueues))
	q := &b.queues[1]
	*q = all
	for ms := q.firstChain; ms < len(q.chains); ms++ {
		q.chains[ms].tail = noEntry
		for at := &q.chains[ms].head; *at != noEntry; {
			i, e := *at, &b.entries[*at]
			if e.topic == peaks[0] {
				q.chains[ms].tail, at = i, &e.next
				continue
			}
			*at = e.next
			q.left--
			b.left--
			b.link(i)
		}
	}
}

// queueOf returns the queue in which a message waits.
func (b *bucket) queueOf(e *entry) *dueQueue {
	if e.state&held != 0 {
		return &b.held.of(e.topic).dueQueue
	}
	return &b.queues[b.peaks[e.topic]]
}
