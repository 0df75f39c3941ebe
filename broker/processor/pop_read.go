package processor

import (
	"fmt"
	"sync"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/inflight"
	"github.com/wheelmq/wheelmq/broker/internal/consume/cold"
	"github.com/wheelmq/wheelmq/broker/internal/consume/decide"
	"github.com/wheelmq/wheelmq/broker/internal/consume/pace"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/remoting"
)

// popRun is one read over all queues of a pop. Runs are pooled.
type popRun struct {
	p          *Pop
	t          popTarget
	reply      *remoting.Reply
	batch      *batch
	got        pulled // msgs and bytes are those of the whole run
	popTime    int64  // on the wall clock, by which clients judge the invisible time
	now        int64  // the same moment on the message clock
	reviveQid  int32
	rest       int64      // messages that were seen and not taken
	failed     error      // last journal error
	incomplete bool       // a window was busy, or the filter reached the scan limit
	gate       *pace.Gate // if not nil, it has allowed no message
	at         popSource
	cold       cold.Read     // where the run stopped for the disk, if Queue is not nil
	counts     [maxPop]int32 // redelivery counts of the current queue
	name       []byte
	group      []byte
	start, offsets,
	times []byte // the fields of the reply
	begin func() int64
	// wait, if not nil, returns the completion callback for Handed.
	wait func() func(error)
}

var popRuns = sync.Pool{New: func() any {
	r := new(popRun)
	r.begin = r.initialOffset
	return r
}}

func (p *Pop) begin(t *popTarget, reply *remoting.Reply) *popRun {
	r := popRuns.Get().(*popRun)
	r.p = p
	r.t = *t
	r.reply = reply
	r.batch = newBatch()
	r.got = pulled{}
	r.wait = nil
	r.rest = 0
	r.incomplete = false
	r.failed = nil
	wallOffset := clock.WallOffsetMillis(p.opts.Clock)
	r.now = p.opts.Clock.NowMillis()
	r.popTime = r.now + wallOffset
	r.group = append(r.group[:0], t.group.GroupName...)
	r.reviveQid = orderReviveQid
	if !t.order {
		r.reviveQid = int32(p.popped.Add(1) % reviveQueues)
	}
	r.start = r.start[:0]
	r.offsets = r.offsets[:0]
	r.times = r.times[:0]
	return r
}

// end returns the run to the pool.
func (r *popRun) end() {
	if r.batch != nil {
		r.batch.free()
	}
	r.p = nil
	r.t = popTarget{}
	r.reply = nil
	r.batch = nil
	r.wait = nil
	r.at = popSource{}
	r.cold = cold.Read{}
	r.gate = nil
	popRuns.Put(r)
}

// readAll fills the reply from the topic and its retry topics. shift rotates the queues.
func (r *popRun) readAll(shift int) {
	started := r.p.opts.WireClock.NowMillis()
	dice := r.t.dice
	byPriority := r.t.byPriority(dice)
	percent := r.p.settings.Load().RetryPercent
	if byPriority {
		percent = r.p.settings.Load().RetryPercentPriority
	}
	retryFirst := dice < percent || r.t.order // retries are older
	if byPriority {
		shift = 0
	}
	if retryFirst && r.p.readsRetries(&r.t) {
		r.readRetries(shift)
	}
	if r.t.queueID >= 0 {
		r.name = append(r.name[:0], r.t.topic.TopicName...)
		r.readQueue(r.name, r.t.topic.TopicName, r.t.queueID)
	} else {
		r.readTopic(r.t.topic, shift)
	}
	if !retryFirst {
		r.readRetries(shift)
	}
	r.p.opts.Stats.GotTook(r.p.opts.WireClock.NowMillis() - started)
}

// readTopic reads all queues of a topic in priority order, rotated by shift.
func (r *popRun) readTopic(config *topic.Config, shift int) {
	n := int(config.ReadQueueNums)
	r.name = append(r.name[:0], config.TopicName...)
	for i := range n {
		if !r.p.settings.Load().LowQueuesFirst {
			i = n - 1 - i
		}
		r.readQueue(r.name, config.TopicName, int32((shift+i)%n))
	}
}

// readQueue adds messages of one queue to the reply.
func (r *popRun) readQueue(name []byte, topicName string, queueID int32) {
	r.at = popSource{
		key: pop.Key{Group: r.t.group.GroupName, Topic: topicName, QueueID: queueID}, name: name,
		queue: r.p.opts.Store.Queue(name, queueID),
	}
	if r.at.queue == nil && lightname.Is(name) {
		return // a read of a light queue creates nothing
	}
	r.got.min, r.got.max = 0, 0
	if q := r.at.queue; q != nil {
		r.got.min, r.got.max = q.Min(), q.Max()
	}
	if r.got.msgs >= r.t.maxNums && !r.t.order {
		// The reply is full, but a new group must still get its offset in every queue.
		if waiting, begun := r.waiting(); begun {
			r.rest += waiting
			return
		}
	}
	w, ok, err := r.p.opts.Windows.Acquire(r.at.key, r.begin)
	if err != nil {
		r.fail(err)
		return
	}
	if !ok {
		// Another pop holds the window. If ordered, it will block the remaining messages.
		r.incomplete = true
		if !r.t.order {
			waiting, _ := r.waiting()
			r.rest += waiting
		}
		return
	}
	defer w.Release()
	r.p.opts.Offsets.SetFilter(r.group, name, queueID, r.t.filter)
	r.take(w)
}

// waiting counts the queue's unpopped messages and reports whether the group has an offset in it.
func (r *popRun) waiting() (n int64, begun bool) {
	at := r.p.opts.Offsets.Query(r.group, r.at.name, r.at.key.QueueID)
	if begun = at != offset.None; !begun {
		at = r.initialOffset()
	}
	return max(0, r.got.max-max(at, r.got.min)), begun
}

// initialOffset returns where a group without an offset starts.
func (r *popRun) initialOffset() int64 {
	if r.at.queue == nil {
		return 0
	}
	if start := r.p.opts.Lanes.StartOf(r.at.key.Group, r.at.queue); start != offset.None {
		return start
	}
	if !r.t.fromMax || retryFlag(r.at.key.Topic) != '0' ||
		(!r.p.settings.Load().NewGroupsAtEnd && r.got.min == 0 && r.got.max > 0 && !r.p.records.old(r.at.queue, 0)) {
		return r.got.min
	}
	return max(r.got.max-1, r.got.min)
}

// take reads from an acquired window unless it is blocked or a limit is reached.
func (r *popRun) take(w *pop.Window) {
	if w.Blocked(r.t.attemptID, r.now) && (r.t.order || r.p.opts.Differences.Use(difference.PopBesideOrder)) {
		return
	}
	cursor := w.Cursor()
	if r.at.queue == nil || cursor == r.got.max {
		return
	}
	if edge := checkBounds(r.at.queue, cursor); edge.code != 0 {
		r.p.opts.Log.WithFields(logrus.Fields{
			"group": r.at.key.Group, "topic": r.at.key.Topic, "queueId": r.at.key.QueueID, "offset": cursor, "next": edge.next,
		}).Warn("pop offset is outside its queue; moving it to the nearest end")
		if err := w.Move(edge.next); err != nil {
			r.fail(err)
			return
		}
		if cursor = edge.next; cursor == r.got.max {
			return
		}
	}
	// A queue that needs the disk ends the run, because later ones may have a lower priority.
	ended := r.got.msgs >= r.t.maxNums || r.cold.Queue != nil
	if most := r.p.settings.Load().MaxInFlight; ended || (most > 0 && w.InFlight() >= most) {
		r.rest += r.got.max - cursor
		return
	}
	r.deliver(w, cursor)
}

// deliver reads from the cursor and records the messages as in flight.
func (r *popRun) deliver(w *pop.Window, cursor int64) {
	before, bytes, parts := r.got.msgs, r.got.bytes, len(r.reply.Parts)
	r.batch.offsets = r.batch.offsets[:0]
	how := decide.Pop
	if r.t.order {
		how = decide.PopInOrder
	}
	acked, room := w.Acked()
	r.p.records.collect(r.at.queue, &want{
		topic: r.at.key.Topic, queueID: r.at.key.QueueID, offset: cursor, maxNums: min(r.t.maxNums, before+room),
		filter: r.t.filter, skip: acked, owner: r.t.owner(r.at.key.Topic), loaded: r.t.loaded.in(r.at.queue),
		group: r.at.key.Group, how: how, denial: r.t.denial,
	}, r.batch, &r.got, r.reply)
	next := r.got.next
	read := cold.Read{Group: r.at.key.Group, Queue: r.at.queue, Offset: next, Filter: r.t.filter}
	r.p.opts.Cold.Took(read, r.got.msgs-before, r.got.bytes-bytes)
	if r.got.cold {
		r.cold = read
	}
	if r.got.fault != nil {
		r.failed = r.got.fault
	}
	if next == cursor {
		r.rest += r.got.max - cursor
		return
	}
	found := pop.Pop{
		Offsets: r.batch.offsets, Next: next, PopTime: r.popTime, InvisibleMs: r.t.invisibleMs,
		Order: r.t.order, AttemptID: r.t.attemptID, WallOffsetMs: r.popTime - r.now,
	}
	if r.t.order {
		for i, offset := range found.Offsets {
			r.counts[i] = int32(w.Counts(r.t.attemptID, offset))
		}
	}
	r.p.opts.InFlight.Popped(placeOf(&r.at.key), r.t.connID, r.popTime, found.Offsets)
	if err := r.handed(w, &found); err != nil {
		r.fail(err)
		r.got.msgs = before
		r.got.bytes = bytes
		r.reply.Parts = r.reply.Parts[:parts]
		r.rest += r.got.max - cursor
		return
	}
	r.rest += r.got.max - next
	r.incomplete = r.incomplete || (r.got.msgs == 0 && next < r.got.max)
	if len(found.Offsets) > 0 {
		r.describe(cursor, parts)
		counters := r.p.opts.Stats.GroupCounters([]byte(r.at.key.Group), r.at.name)
		counters.Got(int64(r.got.msgs-before), r.got.bytes-bytes)
		counters.Checkpointed(1)
	}
}

func placeOf(k *pop.Key) inflight.Place {
	return inflight.Place{Group: k.Group, Topic: k.Topic, QueueID: k.QueueID}
}

func (r *popRun) handed(w *pop.Window, found *pop.Pop) error {
	if r.wait == nil {
		_, err := w.Handed(found, nil)
		return err
	}
	done := r.wait()
	pending, err := w.Handed(found, done)
	if err != nil || !pending {
		done(nil)
	}
	return err
}

// fail records a journal error. Messages that are not journaled must not be delivered.
func (r *popRun) fail(err error) {
	r.failed = fmt.Errorf("cannot write the pop journal: %w", err)
	r.p.opts.Log.WithError(err).WithFields(logrus.Fields{
		"group": r.at.key.Group, "topic": r.at.key.Topic, "queueId": r.at.key.QueueID,
	}).Error("pop refused: cannot write the pop journal")
}

// describe adds the current queue's messages, Parts[parts:], to the reply header.
func (r *popRun) describe(cursor int64, parts int) {
	flag := retryFlag(r.at.key.Topic)
	r.start = appendStart(r.start, flag, r.at.key.QueueID, cursor)
	r.offsets = appendOffsets(r.offsets, flag, r.at.key.QueueID, r.batch.offsets)
	if r.t.order {
		r.times = appendTimes(r.times, flag, r.at.key.QueueID, r.batch.offsets, r.counts[:])
	}
	if r.at.key.Topic != r.t.topic.TopicName && !r.p.settings.Load().ActualRetryTopic {
		r.rewriteRetries(cursor, parts)
	}
}

// answer fills the reply.
func (r *popRun) answer() {
	r.reply.Code, r.reply.Remark = remoting.PollingTimeout, "NO_MESSAGE_IN_QUEUE"
	switch {
	case r.got.msgs > 0:
		r.reply.Code, r.reply.Remark = remoting.Success, "FOUND"
		r.reply.Release, r.batch = r.batch.release, nil
	case r.failed != nil:
		r.reply.Code, r.reply.Remark = remoting.SystemError, r.failed.Error()
	default:
		r.p.opts.Stats.Missed()
	}
	r.fields()
	if r.cold.Queue != nil {
		r.p.opts.Cold.Load(r.cold, r.t.maxNums, func(int64) {}) // or busy queues before it could starve it
	}
	if r.got.msgs > 0 && r.rest > 0 {
		r.p.opts.Polls.Wake(r.t.topic.TopicName, r.t.group.GroupName, r.t.queueID)
	}
}

func (r *popRun) fields() {
	head := remoting.PopMessageResponse{
		PopTime: r.popTime, InvisibleTime: r.t.invisibleMs, ReviveQID: r.reviveQid, RestNum: r.rest,
		StartOffsetInfo: present(r.start), MsgOffsetInfo: present(r.offsets),
	}
	if r.t.order {
		head.OrderCountInfo = present(r.times)
	}
	remoting.EncodeHeader(&r.reply.Ext, &head)
}

// present returns a non-nil slice, so that an empty header field is still sent.
func present(text []byte) []byte {
	if text == nil {
		return []byte{}
	}
	return text
}
