package processor

import (
	"math"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/internal/consume/cold"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// coldHoldMs is how long a pull consumer waits for one message while its group is over a threshold for cold reads.
const coldHoldMs = 1000

var (
	// errColdLimit has RocketMQ's remark.
	errColdLimit = &remoting.Error{
		Code: remoting.SystemBusy, Remark: "This consumer group is reading cold data. It has been flow control",
	}
	errDiskBusy = &remoting.Error{Code: remoting.SystemBusy, Remark: "too many requests wait for the disk: try again later"}
)

func (t *pullTarget) at(queue *store.ConsumeQueue, offset int64) cold.Read {
	return cold.Read{Group: t.group.GroupName, Queue: queue, Offset: offset, Filter: t.filter}
}

// load answers a pull once the messages from a queue offset on are in memory.
func (p *Pull) load(pending *remoting.Pending, target pullTarget, queue *store.ConsumeQueue, offset int64) {
	pending.Reply.Reset()
	queued := p.opts.Cold.Load(target.at(queue, offset), target.maxNums, func(below int64) {
		target.loaded = below
		p.resume(pending, target)
	})
	if !queued {
		pending.Reply.Fail(errDiskBusy)
		pending.Send()
	}
}

// limit slows a group that is over a threshold for cold reads. A push consumer pauses after an error by itself.
func (p *Pull) limit(ex *remoting.Exchange, target pullTarget, group []byte) error {
	online := p.opts.Clients.Group(group)
	if (online != nil && online.ConsumeType == client.ConsumePassively) || p.opts.Polls.Full() {
		return errColdLimit
	}
	target.maxNums = 1
	held := p.hold(ex.Defer(), target, p.opts.WireClock.NowMillis()+coldHoldMs)
	defer held.release()
	held.waiter.Offset = math.MaxInt64 // no arrival ends the wait
	p.opts.Polls.Park(&held.waiter)
	return nil
}
