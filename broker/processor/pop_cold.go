package processor

import (
	"github.com/wheelmq/wheelmq/broker/internal/consume/cold"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// popLoaded names the messages that were loaded for a pop.
type popLoaded struct {
	queue *store.ConsumeQueue
	below int64
}

// in returns want.loaded for a queue.
func (l popLoaded) in(queue *store.ConsumeQueue) int64 {
	if queue != l.queue {
		return 0
	}
	return l.below
}

// waitsForDisk reports whether a pop has found nothing but messages that are not in memory.
func (r *popRun) waitsForDisk() bool {
	return r.cold.Queue != nil && r.got.msgs == 0 && r.failed == nil
}

// load runs a pop again once the messages of a read are in memory. No window is held meanwhile.
func (p *Pop) load(pending *remoting.Pending, t *popTarget, read cold.Read) {
	pending.Reply.Reset()
	h := p.held(t, pending)
	queued := p.opts.Cold.Load(read, t.maxNums, func(below int64) {
		h.target.loaded = popLoaded{read.Queue, below}
		p.opts.Polls.Resume(&h.waiter)
	})
	if !queued {
		h.refuseBusy()
	}
}

func (h *heldPop) refuseBusy() {
	h.pending.Reply.Fail(errDiskBusy)
	remoting.EncodeHeader(&h.pending.Reply.Ext, new(remoting.PopMessageResponse))
	h.pending.Send()
	h.release()
}

// missingFirstUnits returns the queues in which initialOffset would have to wait for the disk.
func (p *Pop) missingFirstUnits(t *popTarget) (queues []*store.ConsumeQueue) {
	if !t.fromMax || p.records.hotFrom() <= 0 {
		return nil
	}
	p.eachSource(t, func(at *popSource) bool {
		begun := p.opts.Offsets.Query([]byte(at.key.Group), at.name, at.key.QueueID) != offset.None
		if !begun && p.opts.Cold.MissesUnits(at.queue, 0, 1) {
			queues = append(queues, at.queue)
		}
		return true
	})
	return queues
}

// loadFirstUnits runs a pop once unit 0 of some queues is in memory.
func (p *Pop) loadFirstUnits(h *heldPop, queues []*store.ConsumeQueue) {
	if !p.opts.Cold.LoadFirstUnits(queues, func() { p.opts.Polls.Resume(&h.waiter) }) {
		h.refuseBusy()
	}
}
