package processor

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"sync"

	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/broker/inflight"
	"github.com/wheelmq/wheelmq/broker/internal/consume/cold"
	"github.com/wheelmq/wheelmq/broker/internal/consume/decide"
	"github.com/wheelmq/wheelmq/broker/internal/consume/lite"
	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// maxClaims bounds the lite topics that one read looks at. Some may yield nothing.
const maxClaims = 4 * maxPop

// coldClaim is a lite topic whose next message is not in memory.
type coldClaim struct {
	lite.Claim
	queue  *store.ConsumeQueue
	loaded int64 // see want.loaded
}

// liteRun is one read over the ready lite topics of a client. Runs are pooled.
type liteRun struct {
	litePop
	reply        *remoting.Reply
	batch        *batch
	got          pulled
	now, popTime int64
	full         bool
	failed       error
	times        []int32
	name, text   []byte
}

var liteRuns = sync.Pool{New: func() any { return new(liteRun) }}

// read fills the reply if there are messages or a failure. Otherwise it may leave claims in l.cold.
func (l *litePop) read(reply *remoting.Reply) (answered bool) {
	r, opts := liteRuns.Get().(*liteRun), &l.pop.opts
	started, wallOffset := opts.WireClock.NowMillis(), clock.WallOffsetMillis(opts.Clock)
	*r = liteRun{litePop: *l, reply: reply, batch: newBatch(), now: opts.Clock.NowMillis(), times: r.times[:0], name: r.name, text: r.text}
	r.popTime = r.now + wallOffset
	r.readLoaded()
	if r.got.msgs == 0 {
		r.readReady()
	}
	opts.Stats.GotTook(opts.WireClock.NowMillis() - started)
	answered = r.answer()
	l.cold, l.handed = r.cold, r.got.msgs
	*r = liteRun{times: r.times, name: r.name, text: r.text}
	liteRuns.Put(r)
	return answered
}

// readLoaded reads the lite topics for which the request has waited.
func (r *liteRun) readLoaded() {
	for range len(r.cold) {
		if r.full || r.got.msgs >= r.maxNums {
			break
		}
		next := r.cold[0]
		r.cold = r.cold[1:]
		r.take(next)
	}
	r.returnCold()
}

// readReady reads lite topics in turn. If the first needs the disk, it only claims as many as a reply can hold, so that
// one wait serves them all.
func (r *liteRun) readReady() {
	var waiting int64
	for i := 0; i < maxClaims && !r.ended() && waiting < int64(r.maxNums); i++ {
		claim, ok := r.pop.opts.Lite.Claim(r.client)
		if !ok {
			break
		}
		r.name = append(r.name[:0], claim.Name...)
		c := coldClaim{Claim: claim, queue: r.pop.opts.Store.Queue(r.name, 0)}
		switch {
		case c.queue == nil:
			r.pop.opts.Lite.Return(claim) // it was deleted a moment ago
		case len(r.cold) > 0:
			r.cold = append(r.cold, c)
		default:
			r.take(c)
		}
		if len(r.cold) > 0 {
			waiting += claim.End - claim.Offset
		}
	}
}

func (r *liteRun) ended() bool {
	return r.full || r.got.msgs >= r.maxNums || (r.got.msgs > 0 && len(r.cold) > 0)
}

// take adds the messages of a claim to the reply, and ends the claim unless it adds it to r.cold.
func (r *liteRun) take(c coldClaim) {
	opts := &r.pop.opts
	before, parts := r.got, len(r.reply.Parts)
	r.collect(c)
	switch {
	case r.got.next > c.Offset:
	case r.got.cold:
		r.cold = append(r.cold, c)
		return
	case r.got.msgs > 0:
		r.full = true
		opts.Lite.Return(c.Claim)
		return
	default:
		r.failed = cmp.Or(r.got.fault, r.failed)
		opts.Lite.Pause(c.Claim)
		return
	}
	opts.InFlight.Popped(inflight.Place{Group: r.group, Topic: c.Name}, r.connID, r.popTime, r.batch.offsets)
	var err error
	r.times, err = opts.Lite.Hand(c.Claim, &lite.Delivery{
		Client: r.client, Attempt: r.attempt, Offsets: r.batch.offsets, Next: r.got.next, PopTime: r.popTime, Now: r.now,
		InvisibleMs: r.invisibleMs,
	}, r.times)
	if err != nil {
		r.got, r.reply.Parts = before, r.reply.Parts[:parts]
		if !errors.Is(err, lite.ErrChanged) {
			r.failed = err
		}
	}
}

// collect reads the messages of a claim. A panic, as from a truncated log file, must not keep the lite topic claimed.
func (r *liteRun) collect(c coldClaim) {
	returned := false
	defer func() {
		if !returned {
			r.pop.opts.Lite.Pause(c.Claim)
			r.returnCold()
		}
	}()
	r.batch.offsets = r.batch.offsets[:0]
	r.got.max = c.End
	r.pop.records.collect(c.queue, &want{
		topic: c.Name, offset: c.Offset, maxNums: r.maxNums, filter: filter.All, skip: c.Skip, loaded: c.loaded,
		group: r.group, how: decide.PopLite,
	}, r.batch, &r.got, r.reply)
	returned = true
}

// answer fills the reply if the run has messages, or a failure and nothing to wait for.
func (r *liteRun) answer() bool {
	if r.got.msgs == 0 {
		r.batch.free()
		if r.failed == nil || len(r.cold) > 0 {
			return false
		}
		r.reply.Fail(r.failed)
		remoting.EncodeHeader(&r.reply.Ext, new(remoting.PopLiteResponse))
		return true
	}
	r.returnCold()
	r.pop.opts.Lite.PassOn(r.client)
	r.name = append(append(r.name[:0], r.group...), r.parent...)
	r.pop.opts.Stats.GroupCounters(r.name[:len(r.group)], r.name[len(r.group):]).Got(int64(r.got.msgs), r.got.bytes)
	r.text = r.text[:0]
	for _, n := range r.times {
		r.text = append(strconv.AppendInt(r.text, int64(n), 10), ';')
	}
	r.reply.Code, r.reply.Remark = remoting.Success, "FOUND"
	r.reply.Release = r.batch.release
	remoting.EncodeHeader(&r.reply.Ext, &remoting.PopLiteResponse{
		PopTime: r.popTime, InvisibleTime: r.invisibleMs, ReviveQID: orderReviveQid, OrderCountInfo: r.text[:len(r.text)-1],
	})
	return true
}

// returnCold gives up the claims that wait for the disk. They keep their turns.
func (l *litePop) returnCold() {
	for _, c := range slices.Backward(l.cold) {
		l.pop.opts.Lite.Return(c.Claim)
	}
	l.cold = nil
}

// load resumes a waiter once the next messages of l.cold are in memory.
func (l *litePop) load(w *longpoll.Waiter) {
	reads := make([]cold.Read, len(l.cold))
	for i, c := range l.cold {
		reads[i] = cold.Read{Group: l.group, Queue: c.queue, Offset: c.Offset, Filter: filter.All}
	}
	queued := l.pop.opts.Cold.LoadEach(reads, l.maxNums, func(below []int64) {
		for i := range below {
			l.cold[i].loaded = below[i]
		}
		l.pop.opts.Polls.Resume(w)
	})
	if !queued {
		l.returnCold()
		l.pending.Reply.Fail(errDiskBusy)
		remoting.EncodeHeader(&l.pending.Reply.Ext, new(remoting.PopLiteResponse))
		l.pending.Send()
	}
}
