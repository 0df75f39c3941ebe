package store_test

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// TestPowerCut_LightQueuesFollowTheLog runs seeded histories of puts, deletions, retention, cuts, kills and power cuts.
// The light queues must always be what the published part of the history makes them, on a slave too.
func TestPowerCut_LightQueuesFollowTheLog(t *testing.T) {
	t.Parallel()
	clones, _ := strconv.Atoi(os.Getenv("WHEELMQ_CRASH_CLONES"))
	for seed := range uint64(fixture.Size(max(8, clones/100), 2)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := &lightWorld{t: t, rng: rand.New(rand.NewPCG(seed, 7)), clock: clock.NewVirtual(1_000_000), syncFlush: seed%2 == 1}
			w.open(region.NewMemory(), false)
			defer func() { mustClose(t, w.s) }()
			for range 250 {
				w.step()
			}
		})
	}
}

// lightEvent is a record that enters or deletes light queues.
type lightEvent struct {
	at, stamp int64
	names     []string
	body      string // empty for a deletion
}

type lightModel struct {
	store.LightQueue
	events []lightEvent
}

// lightModels returns the queues of the log range [logMin, end).
func lightModels(history []lightEvent, logMin, end int64) map[string]*lightModel {
	models := make(map[string]*lightModel)
	for _, e := range history {
		for _, name := range e.names {
			if e.at >= end {
				break
			}
			if e.body == "" {
				delete(models, name)
				continue
			}
			if models[name] == nil {
				models[name] = &lightModel{LightQueue: store.LightQueue{Born: e.at}}
			}
			m := models[name]
			m.events, m.LastStored = append(m.events, e), e.stamp
			m.Max++
			if e.at < logMin {
				m.Min++
			}
		}
	}
	return models
}

type lightWorld struct {
	t         *testing.T
	rng       *rand.Rand
	clock     *clock.Virtual
	syncFlush bool
	disk      *region.Memory
	s, slave  *store.Store
	history   []lightEvent
	bodies    int

	mu      sync.Mutex
	crashes []*region.Memory // of the sync points of this step

	heard, slaveHeard []string // arrivals and deletions since Open
	told              int      // the events before this one were published at Open
}

func (w *lightWorld) options(disk *region.Memory, following bool) store.Options {
	opts := options("")
	opts.Memory, opts.Clock, opts.SyncFlush, opts.Following = disk, w.clock, w.syncFlush, following
	opts.CommitLogFileSize, opts.MaxMessageSize, opts.MessageIndexDisabled = 68<<10, 3<<10, true
	return opts
}

// listening returns options that note what the store reports of light queues.
func listening(opts store.Options, heard *[]string) store.Options {
	*heard = nil
	opts.OnArrival = func(a store.Arrival) {
		if lightname.Is(a.Topic) {
			*heard = append(*heard, fmt.Sprint(a.Topic, a.Offset, a.Unit.CommitLogOffset))
		}
	}
	opts.OnLightDeleted = func(names []string) { *heard = append(*heard, names...) }
	return opts
}

func (w *lightWorld) open(disk *region.Memory, following bool) {
	w.disk = disk
	w.s = openIdle(w.t, listening(w.options(disk, following), &w.heard))
	w.history = slices.DeleteFunc(w.history, func(e lightEvent) bool { return e.at >= w.s.LogEnd() })
	w.told = len(w.history)
}

// reopen goes on with a copy of the disk, on which the power fails at some sync points.
func (w *lightWorld) reopen(disk *region.Memory, following bool) {
	mustClose(w.t, w.s)
	w.checkCrashes()
	syncs := 0
	disk.OnSync(func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		syncs++
		if syncs%11 == 0 {
			w.crashes = append(w.crashes, disk.Crash())
		}
	})
	w.open(disk, following)
}

var lightNames = []string{"%LMQ%a", "%LMQ%a%+%", "%LMQ%$P$x", "%LMQ%$P$y", "%LMQ%$P$z", "%LMQ%$Q$x", "%LMQ%rare"}

func (w *lightWorld) names() (names []string) {
	names = lists.Of(1+w.rng.IntN(3), func(int) string { return lightNames[w.rng.IntN(len(lightNames)-1)] })
	switch w.rng.IntN(40) {
	case 0:
		names = append(names, "%LMQ%rare")
	case 1, 2:
		names = append([]string{"plain"}, names...)
	}
	return names
}

// record returns a record and the event that it is if its topic counts.
func (w *lightWorld) record(topic string) (message.Record, lightEvent) {
	w.bodies++
	names := w.names()
	rec := lightRecord(topic, fmt.Sprint(w.bodies, strings.Repeat("x", w.rng.IntN(900))), names...)
	if w.rng.IntN(4) == 0 {
		rec.Properties = message.PropertyAppend(rec.Properties, lightname.PropertyOffsets, "0")
	}
	e := lightEvent{body: string(rec.Body), stamp: w.clock.NowMillis()}
	for _, name := range names {
		if topic == "P" && lightname.Is(name) && !slices.Contains(e.names, name) {
			e.names = append(e.names, name)
		}
	}
	return *rec, e
}

func (w *lightWorld) topic() string {
	others := []string{"%RETRY%g", "%DLQ%g", message.TopicSchedule, message.TopicTimer, message.TopicTransHalf, message.TopicParked}
	if w.rng.IntN(6) == 0 {
		return others[w.rng.IntN(len(others))]
	}
	return "P"
}

func (w *lightWorld) stored(e lightEvent, at int64) {
	e.at = at
	w.history = append(w.history, e)
}

func (w *lightWorld) step() {
	t := w.t
	w.clock.Set(w.clock.NowMillis() + w.rng.Int64N(3))
	switch n := w.rng.IntN(100); {
	case n < 30:
		rec, e := w.record(w.topic())
		w.stored(e, putOK(t, w.s, &rec).CommitLogOffset)
	case n < 42:
		w.putBatch()
	case n < 54:
		w.putGroup()
	case n < 62:
		w.delete()
	case n < 75:
		w.s.CommitStep()
	case n < 84:
		require.NoError(t, w.s.FlushStep())
	case n < 89:
		w.follow()
		w.s.ExpireStep()
	case n < 92:
		w.reopen(w.disk.Killed(), false)
	case n < 96:
		flushed := w.s.FlushedOffset()
		w.dropSlave()
		w.reopen(w.disk.PowerCut(w.rng), false)
		require.AtLeast(t, w.s.LogEnd(), flushed)
	default:
		w.cut()
	}
	require.NoError(t, w.s.LightStep())
	w.checkCrashes()
	checkLight(t, w.s, w.history)
	w.checkHeard(w.heard, w.told, w.s.Published())
}

func (w *lightWorld) putBatch() {
	recs, events := make([]message.Record, 3), make([]lightEvent, 3)
	for i := range recs {
		recs[i], events[i] = w.record("P")
	}
	recs[1].Properties, events[1].names = nil, nil
	res, _ := w.s.PutBatch(recs, nil)
	require.True(w.t, res.OK(), res)
	for i := range recs {
		w.stored(events[i], recs[i].CommitLogOffset)
	}
}

func (w *lightWorld) putGroup() {
	var g store.Group
	var events []lightEvent
	for range 3 {
		rec, e := w.record(w.topic())
		events = append(events, e)
		require.Equal(w.t, w.s.Collect(&g, &rec), store.PutOK)
	}
	n, res, _ := w.s.PutGroup(&g, nil)
	require.Equal(w.t, n, len(events), res)
	for i, e := range events {
		w.stored(e, g.Result(i).CommitLogOffset)
	}
}

// delete deletes by name and age, or a topic. Unpublished records count.
func (w *lightWorld) delete() {
	models := lightModels(w.history, w.s.MinCommitLogOffset(), math.MaxInt64)
	for name, m := range models {
		if got, _ := w.s.Light(name); m.Min == m.Max {
			m.LastStored = max(m.LastStored, got.LastStored) // see checkLight
		}
	}
	names, since := w.names(), w.clock.NowMillis()-w.rng.Int64N(8)
	var want []string
	if w.rng.IntN(5) == 0 {
		want = slices.DeleteFunc(slices.Sorted(maps.Keys(models)), func(name string) bool { return !strings.HasPrefix(name, "%LMQ%$Q$") })
		require.NoError(w.t, w.s.DeleteTopic("Q"))
	} else {
		for _, name := range names {
			if m := models[name]; m != nil && m.LastStored <= since && !slices.Contains(want, name) {
				want = append(want, name)
			}
		}
		got, err := w.s.DeleteLight(names, since)
		require.True(w.t, err == nil && slices.Equal(got, want), "deleted %q, want %q: %v", got, want, err)
	}
	if len(want) == 0 {
		return
	}
	at := require.Value(w.s.RecordStart(w.s.LogEnd() - 1))(w.t)
	w.stored(lightEvent{names: want}, at)
	require.Equal(w.t, w.s.FlushedOffset(), w.s.LogEnd(), "the deletion is not durable")
}

// cut takes published records away, as from a master that comes back as a slave.
func (w *lightWorld) cut() {
	if len(w.history) == 0 {
		return
	}
	at := w.history[max(0, len(w.history)-1-w.rng.IntN(25))].at
	w.reopen(w.disk.Killed(), true)
	if at > w.s.MinCommitLogOffset() {
		w.dropSlave()
		require.ErrorIs(w.t, w.s.Cut(at), store.ErrReopen, "the cut")
	}
	require.NoError(w.t, w.s.LightStep())
	w.reopen(w.disk.Killed(), false)
}

func (w *lightWorld) dropSlave() {
	if w.slave != nil {
		mustClose(w.t, w.slave)
	}
	w.slave = nil
}

// follow brings a slave up to date, unless the log's beginning is gone.
func (w *lightWorld) follow() {
	if w.slave == nil && w.s.MinCommitLogOffset() == 0 {
		slave := openIdle(w.t, listening(w.options(region.NewMemory(), true), &w.slaveHeard))
		w.t.Cleanup(func() { mustClose(w.t, slave) })
		w.slave = slave
	}
	if w.slave == nil {
		return
	}
	for at := w.slave.LogEnd(); at < w.s.HeldEnd(); {
		piece := require.Value(w.s.ReadLog(at, 1<<20))(w.t)
		at = require.Value(w.slave.Append(at, piece.Bytes))(w.t)
		piece.Release()
	}
	checkLight(w.t, w.slave, w.history)
	require.NoError(w.t, w.slave.Confirm(w.slave.LogEnd()))
	checkLight(w.t, w.slave, w.history)
	w.checkHeard(w.slaveHeard, 0, w.slave.Published())
}

func (w *lightWorld) checkCrashes() {
	w.mu.Lock()
	crashes := w.crashes
	w.crashes = nil
	w.mu.Unlock()
	for _, disk := range crashes {
		s := openIdle(w.t, w.options(disk, false))
		checkLight(w.t, s, w.history)
		mustClose(w.t, s)
	}
}

func (w *lightWorld) checkHeard(heard []string, told int, published int64) {
	var want []string
	next := make(map[string]int)
	for i, e := range w.history {
		for _, name := range e.names {
			text := fmt.Sprint(name, next[name], e.at)
			next[name]++
			if e.body == "" {
				text, next[name] = name, 0
			}
			if i >= told && e.at < published {
				want = append(want, text)
			}
		}
	}
	require.EqualSlices(w.t, heard, want, "heard")
}

// checkLight compares a store with the part of a history that it has published.
func checkLight(t testing.TB, s *store.Store, history []lightEvent) {
	t.Helper()
	models := lightModels(history, s.MinCommitLogOffset(), s.Published())
	var listed []string
	require.NoError(t, s.EachLight("", "", func(name string, _ store.LightQueue) bool {
		listed = append(listed, name)
		return true
	}))
	want := slices.Sorted(maps.Keys(models))
	require.EqualSlices(t, listed, want)
	require.Equal(t, s.LightCount(""), len(want))
	require.Equal(t, s.LightCount("%LMQ%$P$"), strings.Count(strings.Join(want, ""), "$P$"), "P has this many lite topics")
	for name, m := range models {
		got, _ := s.Light(name)
		if m.Min == m.Max && got.LastStored > m.LastStored {
			got.LastStored = m.LastStored // after a cut, no record tells it
		}
		q := s.Queue([]byte(name), 0)
		require.True(t, got == m.LightQueue && q.Min() == m.Min && q.Max() == m.Max, "%s is %+v, want %+v", name, got, m.LightQueue)
		units := make([]store.Unit, m.Max-m.Min+2)
		n, err := q.Units(m.Min, units)
		require.True(t, err == nil && n == len(units)-2, "%s has %d units: %v", name, n, err)
		for i, e := range m.events[m.Min:] {
			v, slice, err := s.ReadMessage(q, m.Min+int64(i), units[i])
			if err != nil || units[i].CommitLogOffset != e.at || string(v.Body) != e.body || units[i].TagsCode != message.TagsHash([]byte("TagA")) {
				t.Fatalf("offset %d of %s has %+v, want the record at %d: %v", m.Min+int64(i), name, units[i], e.at, err)
			}
			slice.Release()
		}
	}
}

func lightRecord(topic, body string, names ...string) *message.Record {
	properties := message.PropertyAppend(nil, message.PropertyTags, "TagA")
	return &message.Record{
		Topic: topic, Body: []byte(body), Properties: message.PropertyAppend(properties, lightname.PropertyNames, strings.Join(names, ",")),
	}
}
