package timer_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/pagecache"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store/region"
)

// pendingOne is a message of the model.
type pendingOne struct {
	body      string
	due       int64
	offset    int64 // in the log
	topic     string
	key       string
	wall      bool // due on the wall clock
	cancelled bool
	before    []pendingOne // its states before each reschedule
}

// model is a sorted list of what a lab has to deliver.
type model struct {
	*lab
	all     []*pendingOne
	sent    int
	refused bool
	upset   bool  // delivery is no longer in due order
	horizon int64 // how far ahead messages are due, ms
}

// Random sends, cancels, clock steps, restarts, kills and power cuts must deliver the same messages as a sorted list,
// in order and once. A power cut may lose only records that were not durable.
func TestService_AnySequence_DeliversOnceInTime(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		m := newModel(rt, rapid.Bool().Draw(rt, "sync"))
		defer m.close()
		rt.Repeat(map[string]func(*rapid.T){
			"send": m.send1, "send many": m.sendMany, "cancel": m.cancel, "pass": m.pass, "step": m.step, "refuse": m.turnRefusal,
			"reschedule": m.reschedule, "save": m.save, "restart": m.restart, "kill": m.kill, "cut the power": m.cutPower, "list": m.list,
			"evict": m.evict,
		})
		m.finish(rt)
	})
}

func newModel(rt *rapid.T, sync bool) *model {
	l := newLabIn(rt)
	l.sync, l.inOrder, l.virtual = sync, rapid.Bool().Draw(rt, "inOrder"), rapid.Bool().Draw(rt, "virtual")
	l.saveMs = rapid.SampledFrom([]int64{1, 1_000_000}).Draw(rt, "saveMs")
	l.checkCheckpoint = true
	l.cache, l.cacheBytes = pagecache.New(l.disk), rapid.SampledFrom([]int64{0, 100_000}).Draw(rt, "cacheBytes")
	m := &model{lab: l, horizon: rapid.SampledFrom(horizons).Draw(rt, "horizon")}
	l.open()
	return m
}

// evict lets the stager pass the pending records, if it runs, and empties the page cache.
func (m *model) evict(*rapid.T) {
	m.settle()
	if end := m.store.LogEnd(); m.cacheBytes > 0 && !m.inOrder {
		m.plain(40 << 10)
		m.await("the stager", func() bool { return m.service.StagedTo() >= end })
	}
	m.dropCaches()
}

// finish lets all messages become due and checks the deliveries.
func (m *model) finish(rt *rapid.T) {
	m.accept()
	m.list(rt)
	m.upTo(m.clock.NowMillis() + m.horizon + 20_000)
	m.compare(rt)
}

// horizons are how far ahead messages are due, ms.
var horizons = []int64{2500, 60_000, 6_000_000, 100 * 86_400_000}

func (m *model) send1(rt *rapid.T) {
	m.sent++
	p := &pendingOne{
		body: fmt.Sprint(m.sent), topic: fmt.Sprintf("T%d", rapid.IntRange(0, 1).Draw(rt, "topic")),
		due: m.clock.NowMillis() + rapid.Int64Range(1, m.horizon).Draw(rt, "ms"), key: fmt.Sprintf("K%d", m.sent),
	}
	if rapid.Bool().Draw(rt, "round") {
		p.due += 1000 - p.due%1000
	}
	when := at(p.due)
	p.wall = !m.virtual
	if rapid.Bool().Draw(rt, "relative") {
		when, p.wall = delay(p.due-m.clock.NowMillis()), false
	}
	p.offset = m.lab.send(p.topic, p.body, when, key(p.key)).CommitLogOffset
	m.all = append(m.all, p)
}

func (m *model) sendMany(rt *rapid.T) {
	for range rapid.IntRange(1, 30).Draw(rt, "messages") {
		m.send1(rt)
	}
}

// cancel cancels a message by key.
func (m *model) cancel(rt *rapid.T) {
	if len(m.all) == 0 {
		return
	}
	p := m.all[rapid.IntRange(0, len(m.all)-1).Draw(rt, "which")]
	out := message.TimerOut(p.due, 1000)
	when := max(out+1, m.clock.NowMillis()+1)
	if p.cancelled || when > p.due {
		return
	}
	m.lab.send(p.topic, "0", at(when), cancels(p.key))
	p.cancelled = true
}

// reschedule gives a message another instant, unless it is gone.
func (m *model) reschedule(rt *rapid.T) {
	if len(m.all) == 0 || m.refused {
		return
	}
	m.settle()
	p := m.all[rapid.IntRange(0, len(m.all)-1).Draw(rt, "which")]
	due := m.clock.NowMillis() + rapid.Int64Range(1, m.horizon).Draw(rt, "ms")
	id := timer.ID{Wall: p.wall, Second: (p.due - 1) / 1000, CommitLogOffset: p.offset}
	to, err := m.service.Reschedule(context.Background(), id, due)
	if p.cancelled || p.due <= m.clock.NowMillis() {
		require.False(rt, !errors.Is(err, timer.ErrNotPending) && !errors.Is(err, timer.ErrTooLate), "reschedule of %+v, which is gone: %v", p, err)
		return
	}
	require.NoError(rt, err, "reschedule of %+v", p)
	p.before = append(p.before, *p)
	p.due, p.wall, p.offset = due, to.Wall, to.CommitLogOffset
	m.settle()
}

// pass advances the clock. It takes short steps while a topic refuses, because each retry is a stop.
func (m *model) pass(rt *rapid.T) {
	ms := rapid.Int64Range(1, m.horizon/2+1).Draw(rt, "ms")
	if m.refused {
		ms = min(ms, 600_000)
	}
	m.upTo(m.clock.NowMillis() + ms)
}

// upTo advances the clock, stopping at each due time that Settle reports.
func (m *model) upTo(to int64) {
	next := m.settle()
	for ; m.inOrder && next <= to; next = m.settle() {
		m.clock.Set(next)
	}
	m.settleAt(to)
}

// step goes to the next due instant, which is exact.
func (m *model) step(rt *rapid.T) {
	next := m.settle()
	if !m.inOrder || m.refused {
		return
	}
	want := int64(math.MaxInt64)
	for _, p := range m.all {
		if !p.cancelled && p.due > m.clock.NowMillis() {
			want = min(want, p.due)
		}
	}
	require.True(rt, next == want, "the next is due at +%d, want +%d", next-startMs, want-startMs)
	if next < math.MaxInt64 {
		m.settleAt(next)
	}
}

func (m *model) turnRefusal(rt *rapid.T) {
	if m.refused {
		m.accept()
		return
	}
	m.lab.refuse.Store(new("T1"))
	m.refused, m.upset = true, true
}

// accept ends a refusal and the wait that it led to.
func (m *model) accept() {
	if !m.refused {
		return
	}
	m.lab.refuse.Store(nil)
	m.refused = false
	m.upTo(m.clock.NowMillis() + 10_000)
}

func (m *model) save(rt *rapid.T) {
	m.settle()
	require.NoError(rt, m.service.Save())
}

func (m *model) restart(*rapid.T) { m.reopen() }

// kill restarts with all written data, synced or not.
func (m *model) kill(*rapid.T) {
	if raced {
		return // the saver writes meanwhile
	}
	m.settle()
	m.leave(m.disk.PowerCut(rand.New(all{})))
}

// all is a random source with which a power cut keeps every page, like a kill.
type all struct{}

// Uint64 implements rand.Source.
func (all) Uint64() uint64 { return 1<<64 - 1 }

// leave restarts on another disk.
func (m *model) leave(disk *region.Memory) {
	m.close()
	m.disk = disk
	m.open()
}

// cut returns the disk after a power cut. Under the race detector it reads no unsynced data.
func (m *model) cut(rt *rapid.T) *region.Memory {
	if raced {
		return m.disk.Crash()
	}
	return m.disk.PowerCut(rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 0)))
}

// cutPower keeps the synced log and a random prefix of the rest. Under SYNC_FLUSH that is every message.
func (m *model) cutPower(rt *rapid.T) {
	if m.refused {
		return
	}
	m.upset = true
	m.settle()
	m.leave(m.cut(rt))
	left := map[int64]string{}
	cancelled := map[string]bool{}
	require.NoError(rt, m.store.Scan(0, func(v *message.View) error {
		if string(v.Topic) != message.TopicTimer {
			return nil
		}
		if k, ok := message.PropertyGet(v.Properties, message.PropertyTimerDelUniqKey); ok {
			cancelled[string(k)] = true
			return nil
		}
		left[v.CommitLogOffset] = string(v.Body)
		return nil
	}))
	m.all = slices.DeleteFunc(m.all, func(p *pendingOne) bool {
		for left[p.offset] != p.body {
			if m.sync || len(p.before) == 0 {
				require.False(rt, m.sync, "%+v was durable and is lost", p)
				return true
			}
			*p = p.before[len(p.before)-1] // the reschedule was lost
		}
		return false
	})
	for _, p := range m.all {
		// A cancel that was lost cancels nothing.
		p.cancelled = cancelled[p.key]
	}
	m.settle()
}

// list compares the pending messages with the model.
func (m *model) list(rt *rapid.T) {
	if m.refused {
		return
	}
	m.settle()
	want := m.inDueOrder(func(p *pendingOne) bool { return p.due > m.clock.NowMillis() })
	i := 0
	for p := range m.service.List(0).PagesOf(rapid.SampledFrom([]int{1, 3, 1000}).Draw(rt, "page")).All() {
		rec := require.Value(m.service.Read(p))(rt)
		if i >= len(want) || string(rec.Body) != want[i].body || p.Due != want[i].due || rec.Topic != want[i].topic {
			rt.Fatalf("pending message %d is %q due +%d, want %+v", i, rec.Body, p.Due-startMs, append(want, nil)[i])
		}
		i++
	}
	require.Equal(rt, i, len(want), "messages pend")
	all := slices.Collect(m.service.Pending())
	if len(all) == 0 {
		return
	}
	at := rapid.IntRange(0, len(all)-1).Draw(rt, "after")
	rest := slices.Collect(m.service.List(all[at].Due).After(all[at].Wall, all[at].CommitLogOffset).All())
	id := func(p timer.PendingTimer) timer.ID { return p.ID() }
	require.EqualSlices(rt, lists.Map(rest, id), lists.Map(all[at+1:], id), "listed after message %d", at)
}

// rank orders the timelines for equal due times.
func rank(p *pendingOne) int {
	if p.wall {
		return 1
	}
	return 0
}

// inDueOrder returns the wanted messages that are not cancelled.
func (m *model) inDueOrder(wanted func(*pendingOne) bool) []*pendingOne {
	list := slices.DeleteFunc(slices.Clone(m.all), func(p *pendingOne) bool { return p.cancelled || !wanted(p) })
	return slices.SortedFunc(slices.Values(list), func(a, b *pendingOne) int {
		return cmp.Or(cmp.Compare(a.due, b.due), cmp.Compare(rank(a), rank(b)), cmp.Compare(a.offset, b.offset))
	})
}

// compare checks the deliveries against the model: complete, once, never early, and in order if undisturbed.
func (m *model) compare(rt *rapid.T) {
	for _, topicName := range []string{"T0", "T1"} {
		want := m.inDueOrder(func(p *pendingOne) bool { return p.topic == topicName })
		got := m.lab.read(topicName)
		assert.Equal(rt, len(got), len(want), "%s: messages", topicName)
		left := map[string]*pendingOne{}
		for i, p := range want {
			left[p.body] = p
			if m.inOrder && !m.upset && i < len(got) && got[i].body != p.body {
				rt.Errorf("message %d of %s is %s, want %s", i, topicName, got[i].body, p.body)
			}
		}
		for _, d := range got {
			p := left[d.body]
			require.NotEqual(rt, p, nil, "message %s comes to %s twice or should not", d.body, topicName)
			delete(left, d.body)
			assert.AtLeast(rt, d.stored, p.due, "message %s was due at +%d and is stored at +%d", d.body, p.due-startMs, d.stored-startMs)
		}
		for body, p := range left {
			rt.Errorf("message %s of %s, due at +%d, is lost", body, topicName, p.due-startMs)
		}
	}
}
