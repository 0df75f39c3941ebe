package store_test

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

func TestMain(m *testing.M) {
	fixture.CollectRarely()
	goleak.VerifyTestMain(m)
}

func options(dir string) store.Options {
	return store.Options{
		Retention: store.RetentionWithoutRatios(),
		Dir:       dir, Clock: clock.Real{}, Log: testlog.Quiet(), StoreHost: netip.MustParseAddrPort("127.0.0.1:10911"),
		CommitLogFileSize: 128 << 10, ConsumeQueueFileSize: 100 * 20, MaxMessageSize: 32 << 10, SyncFlushTimeoutMs: await.Patience.Milliseconds(),
		TagsCode: func(_ string, props []byte) int64 {
			tags, _ := message.PropertyGet(props, message.PropertyTags)
			return message.TagsHash(tags)
		},
	}
}

func memoryOptions(disk *region.Memory) store.Options {
	opts := options("")
	opts.Memory = disk
	return opts
}

// openIdle opens a store without its goroutines.
func openIdle(t require.T, opts store.Options) *store.Store {
	t.Helper()
	return require.Value(store.Open(opts))(t)
}

func mustOpen(t testing.TB, opts store.Options) *store.Store {
	t.Helper()
	s := openIdle(t, opts)
	require.NoError(t, s.Start())
	return s
}

// keepOpen closes the store when the test ends.
func keepOpen(t testing.TB, opts store.Options) *store.Store {
	t.Helper()
	s := mustOpen(t, opts)
	t.Cleanup(func() { mustClose(t, s) })
	return s
}

// filledStore returns a running store of n records.
func filledStore(t *testing.T, n int) (s *store.Store, dir string) {
	dir = t.TempDir()
	s = keepOpen(t, options(dir))
	fill(t, s, 0, n)
	return s, dir
}

func mustClose(t testing.TB, s *store.Store) {
	t.Helper()
	require.NoError(t, s.Close())
}

// reopen stops a store, and returns a running one that ends with the test.
func reopen(t testing.TB, s *store.Store, opts store.Options) *store.Store {
	t.Helper()
	mustClose(t, s)
	return keepOpen(t, opts)
}

// afterCrash opens what a power cut would leave of a store in memory.
func afterCrash(t testing.TB, opts store.Options) *store.Store {
	opts.Memory = opts.Memory.Crash()
	return keepOpen(t, opts)
}

// refusal returns why Open fails.
func refusal(opts store.Options) error {
	_, err := store.Open(opts)
	return err
}

func record(n int) *message.Record {
	return &message.Record{
		Topic: "T", QueueID: int32(n % 2), Body: fmt.Appendf(nil, "body-%d-%s", n, strings.Repeat("x", 300)),
		Properties: message.PropertyAppend(nil, message.PropertyTags, "TagA"), BornHost: netip.MustParseAddrPort("127.0.0.1:5"),
	}
}

func putOK(t require.T, s *store.Store, rec *message.Record) store.PutResult {
	t.Helper()
	res, _ := s.Put(rec, nil)
	require.True(t, res.OK(), res)
	return res
}

func fill(t testing.TB, s *store.Store, from, n int) {
	t.Helper()
	for i := from; i < from+n; i++ {
		res, pending := s.Put(record(i), nil)
		require.True(t, !pending && res.OK() && res.QueueOffset == int64(i/2), "put %d: %+v, pending %v", i, res, pending)
	}
}

// verify checks that records 0 … n-1 are in their queues, intact, and nothing else.
func verify(t testing.TB, s *store.Store, n int) {
	t.Helper()
	for i := range n {
		q := s.Queue([]byte("T"), int32(i%2))
		require.True(t, q != nil, "queue %d is missing", i%2)
		u, ok := q.Unit(int64(i / 2))
		require.True(t, ok, "unit %d of queue %d is missing, queue holds [%d, %d)", i/2, i%2, q.Min(), q.Max())
		slice := require.Value(s.Record(u.CommitLogOffset, u.Size))(t)
		v := require.Value(message.ParseVerify(slice.Bytes))(t)
		require.Equal(t, string(v.Body), string(record(i).Body), "record %d", i)
		require.Equal(t, u.TagsCode, message.TagsHash([]byte("TagA")), "record %d: tagsCode", i)
		slice.Release()
	}
	total := lists.Sum(s.Queues("T"), (*store.ConsumeQueue).Max)
	require.Equal(t, total, int64(n))
}

// TestStore_SurvivesEveryKindOfEnd fills several log files and opens the directory again
// after a clean end, after a copy of the running directory, and after damages.
func TestStore_SurvivesEveryKindOfEnd(t *testing.T) {
	t.Parallel()
	const n = 1200
	for name, c := range map[string]struct {
		clean  bool
		damage func(t *testing.T, dir string)
	}{
		"clean end":             {true, func(*testing.T, string) {}},
		"killed":                {false, func(*testing.T, string) {}},
		"queues deleted":        {true, func(t *testing.T, dir string) { remove(t, dir, "consumequeue") }},
		"one queue deleted":     {false, func(t *testing.T, dir string) { remove(t, dir, "consumequeue/T/1") }},
		"checkpoint deleted":    {false, func(t *testing.T, dir string) { remove(t, dir, "checkpoint") }},
		"checkpoint and queues": {false, func(t *testing.T, dir string) { remove(t, dir, "checkpoint"); remove(t, dir, "consumequeue") }},
		"stale abort":           {true, func(t *testing.T, dir string) { write(t, dir, "abort", "1") }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, dir := filledStore(t, n)
			verify(t, s, n)
			dir = endOf(t, s, dir, c.clean)
			c.damage(t, dir)
			s = mustOpen(t, options(dir))
			verify(t, s, n)
			fill(t, s, n, 10)
			s = reopen(t, s, options(dir))
			verify(t, s, n+10)
		})
	}
}

func TestStore_SyncFlush_PublishesOnlyWhatIsDurable(t *testing.T) {
	t.Parallel()
	opts := memoryOptions(region.NewMemory())
	opts.SyncFlush = true
	s := keepOpen(t, opts)
	told := make(store.Results, 50)
	for i := range 50 {
		rec := record(0)
		rec.QueueID = int32(i % 5)
		_, pending := s.Put(rec, told)
		require.True(t, pending, "a put under SYNC_FLUSH did not wait")
	}
	await.Until(t, "all answers", func() bool { return len(told) == 50 })
	again := afterCrash(t, opts)
	total := lists.Sum(again.Queues("T"), (*store.ConsumeQueue).Max)
	require.Equal(t, total, 50, "this many of 50 acknowledged records survived the power cut")
}

func TestStore_Limits(t *testing.T) {
	t.Parallel()
	s, _ := filledStore(t, 0)
	for name, c := range map[string]struct {
		change func(*message.Record)
		want   store.Status
	}{
		"largest body":       {func(r *message.Record) { r.Body = make([]byte, 32<<10) }, store.PutOK},
		"body too large":     {func(r *message.Record) { r.Body = make([]byte, 32<<10+1) }, store.MessageIllegal},
		"empty body":         {func(r *message.Record) { r.Body = nil }, store.MessageIllegal},
		"properties":         {func(r *message.Record) { r.Properties = make([]byte, 32768) }, store.PropertiesSizeExceeded},
		"NUL in properties":  {func(r *message.Record) { r.Properties = []byte("k\x01\x00\x02") }, store.PropertiesHaveNUL},
		"NUL of the broker":  {func(r *message.Record) { r.Properties, r.Internal = []byte("k\x01\x00\x02"), true }, store.PutOK},
		"topic of 128":       {func(r *message.Record) { r.Topic = strings.Repeat("t", 128) }, store.MessageIllegal},
		"retry topic of 128": {func(r *message.Record) { r.Topic = "%RETRY%" + strings.Repeat("t", 121) }, store.PutOK},
	} {
		rec := record(0)
		c.change(rec)
		res, _ := s.Put(rec, nil)
		assert.Equal(t, res.Status, c.want, "%s: status", name)
	}
	opts := options(t.TempDir())
	opts.MaxMessageSize = 128 << 10
	assert.Error(t, refusal(opts), "a message that fits no log file was not refused at start")
}

func TestStore_View_RefusesWhatIsNoRecord(t *testing.T) {
	t.Parallel()
	s, _ := filledStore(t, 4)
	second, _ := s.Put(record(4), nil)
	for _, offset := range []int64{-1, 1, second.CommitLogOffset + 7, 1 << 50} {
		_, err := s.Record(offset, 0)
		assert.Error(t, err, offset)
	}
	slice := require.Value(s.Record(second.CommitLogOffset, 0))(t)
	slice.Release()
}

// TestStore_OffsetByTime has the answers that RocketMQ gave for five messages.
func TestStore_OffsetByTime(t *testing.T) {
	t.Parallel()
	v := clock.NewVirtual(1_000)
	opts := options(t.TempDir())
	opts.Clock = v
	s := openIdle(t, opts)
	for i := range 5 {
		v.Set(int64(1_000 + 100*i))
		putOK(t, s, record(0))
	}
	q := s.Queue([]byte("T"), 0)
	for _, c := range []struct{ at, lower, upper int64 }{
		{0, 0, 0}, {1000, 0, 0}, {1001, 1, 0}, {1100, 1, 1}, {1400, 4, 4}, {9999, 5, 4},
	} {
		assert.Equal(t, s.OffsetByTime(q, c.at, false), c.lower, "lower %d", c.at)
		assert.Equal(t, s.OffsetByTime(q, c.at, true), c.upper, "upper %d", c.at)
	}
	mustClose(t, s)
}

func BenchmarkPut(b *testing.B) {
	for _, size := range []int{128, 1024} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			opts := options(b.TempDir())
			opts.CommitLogFileSize, opts.ConsumeQueueFileSize = store.DefaultCommitLogFileSize, store.DefaultConsumeQueueFileSize
			s := keepOpen(b, opts)
			rec := record(0)
			rec.Body = make([]byte, size)
			b.ReportAllocs()
			for b.Loop() {
				if res, _ := s.Put(rec, nil); !res.OK() {
					b.Fatal(res)
				}
			}
		})
	}
}

func remove(t *testing.T, dir, name string) {
	t.Helper()
	require.NoError(t, os.RemoveAll(filepath.Join(dir, name)))
}

func readFile(t testing.TB, path string) []byte {
	return require.Value(os.ReadFile(path))(t)
}

func write(t *testing.T, dir, name, content string) {
	t.Helper()
	fixture.Write(t, filepath.Join(dir, name), content)
}
