package processor

import (
	"errors"
	"math/bits"

	"github.com/wheelmq/wheelmq/broker/internal/consume/decide"
	"github.com/wheelmq/wheelmq/broker/internal/consume/pace"
	"github.com/wheelmq/wheelmq/broker/internal/consume/retries"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// read fills the answer to a pull, unless that waits for the disk or at a gate. queue may be nil.
func (p *Pull) read(queue *store.ConsumeQueue, t *pullTarget, reply *remoting.Reply) (_ pulled, waitAt *pace.Gate) {
	started := p.opts.WireClock.NowMillis()
	got := checkBounds(queue, t.offset)
	if queue == nil && lightname.Is(t.topic.TopicName) {
		got.status = "NO_MESSAGE_IN_QUEUE" // every light queue exists
	}
	if p.opts.Rewound != nil && p.staleOffset(t, got.max) {
		if at := p.restoredOffset(t, &got); at < t.offset {
			got.code = remoting.PullRetryImmediately
			got.status = "OFFSET_OF_AN_EARLIER_LIFE"
			got.next = at
		}
	}
	if got.code == remoting.PullOffsetMoved && p.onSlave() && !p.masterHid(t, &got) {
		got.keepOffset(t.offset)
	}
	if got.status == "" && p.onSlave() {
		p.withholdUnconfirmed(queue, t, &got)
	}
	p.moveToReset(t, &got)
	if got.status == "" {
		var pass pace.Pass
		pass, waitAt = p.collectAtPace(queue, t, &got, reply)
		defer pass.Done(got.msgs) // after InFlight knows of the messages
	}
	got.goesOn = p.goesOn(t, &got)
	if got.goesOn || got.waitsForDisk(t) || waitAt != nil {
		return got, waitAt
	}
	reply.Code, reply.Remark = got.code, got.status
	head := remoting.PullMessageResponse{
		NextBeginOffset: got.next, MinOffset: got.min, MaxOffset: got.max,
		TopicSysFlag: t.topic.TopicSysFlag, GroupSysFlag: t.group.GroupSysFlag,
		SuggestWhichBrokerID: p.suggestBroker(queue, t, got.next),
	}
	remoting.EncodeHeader(&reply.Ext, &head)
	if got.code == remoting.Success {
		t.counters.Got(int64(got.msgs), got.bytes)
		if p.opts.InFlight != nil {
			p.opts.InFlight.Given(t.place(), t.connID, t.offset, got.next, int64(got.msgs))
		}
	} else {
		p.opts.Stats.Missed()
	}
	t.counters.GotTook(t.queueID, p.opts.WireClock.NowMillis()-started)
	return got, nil
}

// waitsForDisk reports whether a pull has found nothing but messages that are not in memory. It waits only once.
func (got *pulled) waitsForDisk(t *pullTarget) bool {
	return got.cold && got.msgs == 0 && t.loaded == 0 && !got.leftOut
}

// moveToReset redirects a pull after a reset.
func (p *Pull) moveToReset(t *pullTarget, got *pulled) {
	if at, ok := p.opts.Offsets.TakeReset(t.group.GroupName, t.topic.TopicName, t.queueID, t.offset); ok {
		got.code = remoting.PullOffsetMoved
		got.status = "OFFSET_RESET"
		got.next = at
	}
}

// staleOffset reports whether a pull's offset predates a restore of the store.
func (p *Pull) staleOffset(t *pullTarget, highest int64) bool {
	return p.opts.Rewound.Take(t.group.GroupName, t.topic.TopicName, t.queueID, t.offset) || t.offset > highest
}

// restoredOffset returns the committed offset, clamped to the queue.
func (p *Pull) restoredOffset(t *pullTarget, got *pulled) int64 {
	committed := p.opts.Offsets.Query([]byte(t.group.GroupName), []byte(t.topic.TopicName), t.queueID)
	return min(max(committed, got.min), got.max)
}

// checkBounds returns the result for an offset outside the queue. The status is "" for a readable offset.
func checkBounds(queue *store.ConsumeQueue, offset int64) pulled {
	if queue == nil {
		return emptyQueue(offset, "NO_MATCHED_LOGIC_QUEUE", pulled{})
	}
	got := pulled{min: queue.Min(), max: queue.Max()}
	switch {
	case got.max == 0:
		return emptyQueue(offset, "NO_MESSAGE_IN_QUEUE", got)
	case offset < got.min:
		got.code = remoting.PullOffsetMoved
		got.status = "OFFSET_TOO_SMALL"
		got.next = got.min
	case offset == got.max:
		got.code = remoting.PullNotFound
		got.status = "OFFSET_OVERFLOW_ONE"
		got.next = offset
	case offset > got.max:
		got.code = remoting.PullOffsetMoved
		got.status = "OFFSET_OVERFLOW_BADLY"
		got.next = got.max
	}
	return got
}

// emptyQueue returns the result for an empty queue, which redirects any other offset to 0.
func emptyQueue(offset int64, status string, got pulled) pulled {
	got.code, got.status = remoting.PullNotFound, status
	if offset != 0 {
		got.code = remoting.PullOffsetMoved
	}
	return got
}

// collect takes records into the reply until a limit is reached.
func (p *Pull) collect(queue *store.ConsumeQueue, t *pullTarget, got *pulled, reply *remoting.Reply) {
	b, owner := newBatch(), t.owner()
	removed := p.records.collect(queue, &want{
		topic: t.topic.TopicName, queueID: t.queueID, offset: t.offset, maxNums: t.maxNums, filter: t.filter,
		owner: owner, joined: !t.filter.ByProperties() && owner == "", loaded: t.loaded,
		group: t.group.GroupName, how: decide.Pull, denial: t.denial,
	}, b, got, reply)
	p.conclude(got, t.offset, removed)
	if got.code == remoting.NoPermission {
		p.reportDeniedRetry(t)
	}
	if got.cold {
		p.opts.Differences.Use(difference.ColdReadsKnown)
	}
	p.opts.Cold.Took(t.at(queue, got.next), got.msgs, got.bytes)
	if got.msgs == 0 {
		b.free()
		return
	}
	reply.Release = b.release
}

// reportDeniedRetry logs ever more rarely, because clients repeat a refused pull.
func (p *Pull) reportDeniedRetry(t *pullTarget) {
	if bits.OnesCount64(p.denied.Add(1)) == 1 {
		p.opts.Log.WithError(errDeniedRetry).WithField("group", t.group.GroupName).Warn("a Deny stops the retries of a group")
	}
}

// ownRetries reports whether a group pulls the retry topic that is named after it.
func (t *pullTarget) ownRetries() bool {
	group, retry := topicname.CutRetry(t.topic.TopicName)
	return retry && group == t.group.GroupName
}

// owner returns want.owner. Only the group that a retry topic is named after is spared the retries of others, so that
// tools see all.
func (t *pullTarget) owner() string {
	if t.ownRetries() && retries.Ambiguous(t.topic.TopicName) {
		return t.group.GroupName
	}
	return ""
}

// conclude sets the code and status of a read.
func (p *Pull) conclude(got *pulled, from int64, removed bool) {
	switch {
	case got.msgs > 0:
		got.code, got.status = remoting.Success, "FOUND"
	case errors.Is(got.fault, errDeniedRetry):
		got.code, got.status = errDeniedRetry.Code, errDeniedRetry.Remark
	case got.fault != nil:
		got.code, got.status = remoting.SystemError, got.fault.Error()
	case removed:
		got.code, got.status = remoting.PullRetryImmediately, "MESSAGE_WAS_REMOVING"
	case got.next == from:
		got.code, got.status = remoting.PullNotFound, "OFFSET_FOUND_NULL"
	default:
		got.code, got.status = remoting.PullRetryImmediately, "NO_MATCHED_MESSAGE"
	}
}

// slowRead reports whether a pull's filter would take too long for the event loop.
func (p *Pull) slowRead(queue *store.ConsumeQueue, t *pullTarget) bool {
	return t.filter.Slow() && queue != nil && t.offset >= queue.Min() && t.offset < queue.Max()
}
