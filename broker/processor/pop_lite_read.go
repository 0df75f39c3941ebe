package processor

import (
	"cmp"
	"errors"
	"slices"

	"github.com/wheelmq/wheelmq/broker/inflight"
	"github.com/wheelmq/wheelmq/broker/internal/consume/cold"
	"github.com/wheelmq/wheelmq/broker/internal/consume/lite"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/store"
)

// maxClaims bounds the lite topics that one read looks at. Some may yield nothing.
const maxClaims = 4 * maxPop

// readTopics reads the lite topics for which the poll has waited, or else the ready lite topics.
func (r *litePoll) readTopics() {
	wallOffset := clock.WallOffsetMillis(r.p.opts.Clock)
	r.now = r.p.opts.Clock.NowMillis()
	r.popTime = r.now + wallOffset
	for _, loaded := range r.loaded[:len(r.claims)] {
		if r.filled || r.got.msgs >= r.most {
			break
		}
		claim := r.claims[0]
		r.claims = r.claims[1:]
		r.take(claim, loaded.Queue)
	}
	r.returnClaims()
	if r.got.msgs == 0 {
		r.readReady()
	}
	r.p.opts.Stats.GotTook(r.lap())
}

// readReady reads lite topics in the order of the ready list. If the first needs the disk, readReady only claims enough
// lite topics to fill a reply, so that one wait loads all their messages.
func (r *litePoll) readReady() {
	var waiting int64
	for i := 0; i < maxClaims && !r.ended() && waiting < int64(r.most); i++ {
		claim, ok := r.p.opts.Lite.Claim(r.client)
		if !ok {
			break
		}
		r.text = append(r.text[:0], claim.Name...)
		switch queue := r.p.opts.Store.Queue(r.text, 0); {
		case queue == nil:
			r.p.opts.Lite.Return(claim) // the lite topic was deleted a moment ago
		case len(r.cold) > 0:
			r.keep(claim, queue)
		default:
			r.take(claim, queue)
		}
		if len(r.cold) > 0 {
			waiting += claim.End - claim.Offset
		}
	}
}

func (r *litePoll) ended() bool {
	return r.filled || r.got.msgs >= r.most || (r.got.msgs > 0 && len(r.cold) > 0)
}

// take adds the messages of a claim to the reply, and ends the claim unless the messages need the disk.
func (r *litePoll) take(c lite.Claim, queue *store.ConsumeQueue) {
	opts := &r.p.opts
	before, parts := r.got, len(r.reply.Parts)
	r.readClaim(c, queue)
	switch {
	case r.got.next > c.Offset:
	case r.got.cold:
		r.keep(c, queue)
		return
	case r.got.msgs > 0:
		r.filled = true
		opts.Lite.Return(c)
		return
	default:
		r.failed = cmp.Or(r.got.fault, r.failed)
		opts.Lite.Pause(c)
		return
	}
	opts.InFlight.Popped(inflight.Place{Group: r.group.GroupName, Topic: c.Name}, r.connID, r.popTime, r.batch.offsets)
	var err error
	r.times, err = opts.Lite.Hand(c, &lite.Delivery{
		Client: r.client, Attempt: r.attemptID, Offsets: r.batch.offsets, Next: r.got.next, PopTime: r.popTime, Now: r.now,
		InvisibleMs: r.invisibleMs,
	}, r.times)
	if err != nil {
		r.got, r.reply.Parts = before, r.reply.Parts[:parts]
		if !errors.Is(err, lite.ErrChanged) {
			r.failed = err
		}
	}
}

// readClaim reads the messages of a claim. A panic, as from a truncated log file, must not keep the lite topic claimed.
func (r *litePoll) readClaim(c lite.Claim, queue *store.ConsumeQueue) {
	returned := false
	defer func() {
		if !returned {
			r.p.opts.Lite.Pause(c)
			r.returnClaims()
		}
	}()
	r.got.max = c.End
	r.collect(queue, &want{topic: c.Name, offset: c.Offset, maxNums: r.most, skip: c.Skip})
	returned = true
}

// keep holds a claim until its next messages are loaded.
func (r *litePoll) keep(c lite.Claim, queue *store.ConsumeQueue) {
	read := r.at(queue, c.Offset)
	read.Extent = cold.Once
	r.claims, r.cold = append(r.claims, c), append(r.cold, read)
}

// returnClaims gives up the claims that wait for the disk. The lite topics keep their places in the ready list.
func (r *litePoll) returnClaims() {
	for _, c := range slices.Backward(r.claims) {
		r.p.opts.Lite.Return(c)
	}
	r.claims = nil
	r.cold, r.loaded = nil, nil
}
