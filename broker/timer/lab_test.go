package timer_test

import (
	"flag"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"
	"go.uber.org/goleak"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/park"
	"github.com/wheelmq/wheelmq/broker/schedule"
	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/base/notice"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/headers"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/pagecache"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

func TestMain(m *testing.M) {
	fixture.Default("rapid.checks", "12") // a check has dozens of restarts
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" {
		timer.CheckCounters()
	}
	goleak.VerifyTestMain(m)
}

const startMs = 1_800_000_000_000

// walled is a virtual clock with a wall clock that the test sets.
type walled struct {
	*clock.Virtual
	ahead atomic.Int64 // of the wall, ms
}

// WallMillis returns the wall clock time.
func (w *walled) WallMillis() int64 { return w.NowMillis() + w.ahead.Load() }

// skipping is the real clock, which a test can move forward.
type skipping struct {
	clock.Real
	ahead atomic.Int64 // ms
}

func (s *skipping) NowMillis() int64      { return s.Real.NowMillis() + s.ahead.Load() }
func (s *skipping) NewTimer() clock.Timer { return skippingTimer{s.Real.NewTimer(), s} }

type skippingTimer struct {
	clock.Timer
	clock *skipping
}

func (t skippingTimer) Arm(ms int64) { t.Timer.Arm(ms - t.clock.ahead.Load()) }

// lab is a timer service over a store on a memory disk, with a clock that the test turns.
type lab struct {
	stallSend atomic.Pointer[func()] // runs once, between the admission of a send and its append

	t        rig.Reporter
	disk     *region.Memory
	clock    *clock.Virtual
	wire     skipping // of the store
	wall     *walled  // nil without a separate wall clock
	store    *store.Store
	service  *timer.Service
	appender *appender.Appender
	health   *health.Registry
	said     *test.Hook
	notices  *notice.Board

	refuse rig.BusyTopic // a topic whose puts are refused for a while
	topics rig.AnyTopics

	// Settings of the next open.
	sync    bool // SYNC_FLUSH
	inOrder bool
	virtual bool // absolute instants are decided by message time
	saveMs  int64
	maxDays int64
	shared  bool // other broker groups have the topics
	off     bool // timerWheelEnable=false
	door    func(timer.Appender) timer.Appender
	files   func(region.FS) region.FS // wraps the service's file system; may be nil
	stall   due.Stall
	metrics prometheus.Registerer
	standby bool
	indexed bool // messageIndexEnable
	asleep  bool // not started
	pin     bool // retention deletes unpinned log files at once
	flushMs int64
	file    int // size of the log's files, bytes
	largest int // maxMessageSize, bytes

	cache      *pagecache.FS // in front of disk; may be nil
	cacheBytes int64

	namesMemory int   // bytes
	maxNames    int64 // timerMaxNames

	checkCheckpoint bool // assert the invariants of the checkpoint on disk
}

func newLabIn(t rig.Reporter) *lab {
	return &lab{t: t, disk: region.NewMappedMemory(), clock: clock.NewVirtual(startMs),
		inOrder: true, saveMs: 20, flushMs: 10, maxDays: 3660, file: 4 << 20, largest: 64 << 10,
		maxNames: maxNames}
}

func (l *lab) time() clock.Clock {
	if l.wall != nil {
		return l.wall
	}
	return l.clock
}

func (l *lab) open() {
	l.t.Helper()
	log, said := test.NewNullLogger()
	log.SetLevel(logrus.DebugLevel)
	l.said, l.notices = said, &notice.Board{Log: log}
	differences := require.Value(difference.NewSet(""))(l.t)
	var files region.FS = l.disk
	if l.cache != nil {
		l.cache.FS = l.disk // a power cut replaces it
		files = l.cache
	}
	l.store = require.Value(store.Open(store.Options{
		FS: files, Clock: l.time(), WireClock: &l.wire, Log: log, TagsCode: schedule.TagsCode, SyncFlush: l.sync, SyncFlushTimeoutMs: await.Patience.Milliseconds(),
		MaxMessageSize: l.largest, CommitLogFileSize: l.file, ConsumeQueueFileSize: 20 * 1000, MessageIndexDisabled: !l.indexed,
		MaxHashSlotNum: 1000, MaxIndexNum: 4000,
		StoreHost: netip.MustParseAddrPort("127.0.0.1:10911"), FlushIntervalMs: l.flushMs,
		OnArrival: func(a store.Arrival) { l.service.Arrived(a) }, Pin: l.pinner, Following: l.standby,
		Retention: store.Retention{ReservedMs: -1, WarnRatio: 1, MaxRatio: 1, ForceRatio: 1, IntervalMs: 1_000_000, Keep: !l.pin},
	}))(l.t)
	levels := require.Value(schedule.ParseLevels(schedule.DefaultLevels))(l.t)
	l.appender = appender.New(l.store, l.refuse.Check, schedule.NewHook(schedule.HookOptions{Levels: schedule.NewLevelTable(levels), Enabled: true, Clock: l.time(), Differences: differences,
		AnyTime: timer.NewAdmission(timer.AdmissionOptions{
			Enabled: !l.off, MaxDelayMs: l.maxDays * 86_400_000, PrecisionMs: 1000, CongestNum: 1 << 31, Virtual: l.virtual, Clock: l.time(), Differences: differences,
			Service: func() *timer.Service { return l.service }, Notices: l.notices,
			MaxNames: l.maxNames, NameFits: func(topic, key string, limit int64) bool { return l.service.NameFits(topic, key, limit) },
		})}), l.afterAdmission)
	parked := require.Value(park.New(park.Options{Appender: l.appender, Log: log, Differences: differences, QueueLength: func() int64 { return 0 }}))(l.t)
	var door timer.Appender = l.appender
	if l.door != nil {
		door = l.door(l.appender)
	}
	if l.files != nil {
		files = l.files(files)
	}
	if _, cut := l.store.Rewound(); l.checkCheckpoint && !cut { // a failover may truncate the log below the checkpoint
		require.NoError(l.t, timer.CheckCheckpoint(l.store))
	}
	l.health = health.NewRegistry()
	l.service = require.Value(timer.New(timer.Options{
		Enabled: !l.off, PrecisionMs: 1000, Clock: l.time(), WireClock: clock.Real{}, Store: l.store, FS: files, Appender: door,
		Park: parked, Topics: &l.topics, SaveMs: l.saveMs, Log: log, Health: l.health, Differences: differences, InOrder: l.inOrder,
		Stall: l.stall, Metrics: l.metrics, Standby: l.standby, NamesMemory: l.namesMemory, Shared: func(string) bool { return l.shared },
		CacheBytes: l.cacheBytes,
	}))(l.t)
	require.NoError(l.t, l.store.Start())
	if !l.asleep {
		l.service.Start()
	}
}

func (l *lab) close() {
	l.t.Helper()
	assert.NoError(l.t, l.service.Close())
	assert.NoError(l.t, l.store.Close())
}

func (l *lab) reopen() {
	l.close()
	l.open()
}

func (l *lab) openUntilTheEnd() {
	l.open()
	rig.Cleanup(l.t, l.close)
}

// labWith returns an open lab that closes with the test.
func labWith(t testing.TB, settings ...func(*lab)) *lab {
	l := newLabIn(t)
	for _, set := range settings {
		set(l)
	}
	l.openUntilTheEnd()
	return l
}

// parallelLab is labWith for a test that runs beside others.
func parallelLab(t *testing.T, settings ...func(*lab)) *lab {
	t.Parallel()
	return labWith(t, settings...)
}

// property is a name and its value.
type property [2]string

func delay(ms int64) property { return property{"TIMER_DELAY_MS", strconv.FormatInt(ms, 10)} }

func at(ms int64) property { return property{"TIMER_DELIVER_MS", strconv.FormatInt(ms, 10)} }

func key(k string) property { return property{"UNIQ_KEY", k} }

func cancels(k string) property { return property{"TIMER_DEL_UNIQKEY", k} }

func encoded(props []property) (text []byte) {
	for _, p := range props {
		text = message.PropertyAppend(text, p[0], p[1])
	}
	return text
}

// put stores a record without waiting for it.
func (l *lab) put(rec *message.Record, origin appender.Origin) {
	_, _, err := l.appender.Put(rec, origin, nil)
	require.NoError(l.t, err)
}

// send stores a message and waits until it is readable.
func (l *lab) send(topicName, body string, props ...property) message.Record {
	l.t.Helper()
	return require.Value(l.trySend(topicName, body, props...))(l.t)
}

func (l *lab) trySend(topicName, body string, props ...property) (message.Record, error) {
	rec := message.Record{Topic: topicName, QueueID: 2, Body: []byte(body), Properties: encoded(props)}
	if _, _, err := l.appender.Put(&rec, appender.FromClient, nil); err != nil {
		return rec, err
	}
	l.await("the group commit", func() bool { return rig.End(l.store, rec.Topic, rec.QueueID) > rec.QueueOffset })
	return rec, nil
}

func (l *lab) count(topicName string) int64 { return rig.End(l.store, topicName, 2) }

func (l *lab) await(what string, cond func() bool) {
	l.t.Helper()
	await.Until(l.t, what, cond)
}

// awaitHealth waits for a health state and a part of its reason. Health may be cached on a busy machine.
func (l *lab) awaitHealth(state health.State, reason string) {
	l.t.Helper()
	l.await(fmt.Sprintf("health %v, %q", state, reason), func() bool {
		r := l.health.Report().Parts["timers"]
		return r.State == state && strings.Contains(r.Reason, reason)
	})
}

// errors returns the errors that were logged since the last open.
func (l *lab) errors() (text string) {
	for _, e := range l.said.AllEntries() {
		if e.Level <= logrus.ErrorLevel {
			text += fmt.Sprintln(e.Message, e.Data)
		}
	}
	return text
}

// settle returns the result of Settle and fails the test on a timeout.
func (l *lab) settle() int64 {
	l.t.Helper()
	return require.Value(l.service.Settle(await.Deadline(l.t)))(l.t)
}

func (l *lab) settleAt(ms int64) {
	l.t.Helper()
	l.clock.Set(ms)
	l.settle()
}

// delivered is a message in its real topic.
type delivered struct {
	body   string
	stored int64 // ms
	source string
}

func (l *lab) read(topicName string) []delivered {
	return lists.Of(int(l.count(topicName)), func(offset int) delivered {
		u, _ := l.store.Queue([]byte(topicName), 2).Unit(int64(offset))
		v := rig.Read(l.t, l.store, u)
		return delivered{string(v.Body), v.StoreTimestamp, headers.Property(v.Properties, message.PropertySource)}
	})
}

// joined is bodies without the times.
func (l *lab) joined(topicName string) string {
	return lists.Text(l.read(topicName), func(d delivered) string { return d.body + " " })
}

func (l *lab) bodies(topicName string) string {
	return lists.Text(l.read(topicName), func(d delivered) string { return fmt.Sprintf("%s+%d ", d.body, d.stored-startMs) })
}

func (l *lab) settleAndClose() {
	l.settle()
	l.close()
}

// says counts the log lines with a text.
func (l *lab) says(text string) int {
	return len(slices.DeleteFunc(l.said.AllEntries(), func(e *logrus.Entry) bool { return !strings.Contains(e.Message, text) }))
}

func inParallel(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		test(t)
	})
}

func (l *lab) afterAdmission(_ *message.Record, origin appender.Origin) error {
	if origin != appender.FromClient {
		return nil
	}
	if stall := l.stallSend.Swap(nil); stall != nil {
		(*stall)()
	}
	return nil
}
