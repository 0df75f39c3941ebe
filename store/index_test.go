package store_test

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/disk/osfile"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// TestIndex_EqualsTheRealBrokers builds the index of a recorded log and compares every byte
// with the files that RocketMQ wrote.
func TestIndex_EqualsTheRealBrokers(t *testing.T) {
	t.Parallel()
	dir := copyRecorded(t, false)
	mustClose(t, mustOpen(t, indexOptions(dir)))
	want := inOrder(readIndexFiles(t, recorded))
	got := inOrder(readIndexFiles(t, filepath.Join(dir, "index")))
	require.AtLeast(t, len(want), 4)
	require.Equal(t, len(got), len(want))
	for i := range want {
		assert.EqualSlices(t, got[i], want[i], "file %d", i)
	}
}

// TestIndex_OfTheRealBroker_IsReadAndContinued opens a directory that RocketMQ closed,
// with its index and without sizes that fit, and goes on in it.
func TestIndex_OfTheRealBroker_IsReadAndContinued(t *testing.T) {
	t.Parallel()
	dir := copyRecorded(t, true)
	opts := indexOptions(dir)
	s := mustOpen(t, opts)
	assert.Equal(t, s.Stats().IndexBehind, 0, "bytes are indexed again")
	verifyIndex(t, s)
	for name, b := range readIndexFiles(t, recorded) {
		now := readIndexFiles(t, filepath.Join(dir, "index"))[name]
		assert.True(t, bytes.Equal(b, now), "%s was changed by opening", name)
	}
	putKeyed(t, s, 0, 30)
	verifyIndex(t, s)
	mustClose(t, s)
	verifyIndexFiles(t, opts)

	s = keepOpen(t, options(copyRecorded(t, true)))
	verifyIndex(t, s)
}

func TestQuery_ByEveryKindOfKey(t *testing.T) {
	t.Parallel()
	v := clock.NewVirtual(10_000)
	opts := indexOptions(t.TempDir())
	opts.Clock = v
	s := keepOpen(t, opts)
	put := func(topic, properties string, flag int32) int64 {
		v.Set(v.NowMillis() + 700)
		rec := record(0)
		rec.Topic, rec.SysFlag = topic, flag
		rec.Properties = []byte(strings.NewReplacer("=", "\x01", ";", "\x02").Replace(properties))
		return putOK(t, s, rec).CommitLogOffset
	}
	var at []int64
	for _, p := range []string{
		"UNIQ_KEY=u1;KEYS=a b;TAGS=T1;", // stored at 10,700
		"UNIQ_KEY=u2;KEYS=b;TAGS=T1;",   // 11,400
		"KEYS= twice  twice ;",          // 12,100
		"KEYS=AaAa;", "KEYS=BBBB;",      // one hash; 12,800 and 13,500
		"TAGS=键;", "KEYS=T#T1;", // 14,200 and 14,900
	} {
		at = append(at, put("T", p, 0))
	}
	other := put("U", "KEYS=a;", 0)
	put("T", "KEYS=rolledBack;UNIQ_KEY=rb;", message.SysFlagRollback)
	half := put("T", "KEYS=half;", message.SysFlagPrepared)
	for name, c := range map[string]struct {
		q    store.KeyQuery
		want []int64
	}{
		"key":                      {store.KeyQuery{Topic: "T", Key: "a"}, at[:1]},
		"unique key":               {store.KeyQuery{Topic: "T", Key: "u2"}, at[1:2]},
		"shared key, oldest first": {store.KeyQuery{Topic: "T", Key: "b"}, at[:2]},
		"the newest one":           {store.KeyQuery{Topic: "T", Key: "b", MaxNum: 1}, at[1:2]},
		"none wanted":              {store.KeyQuery{Topic: "T", Key: "b", MaxNum: -1}, nil},
		"tags":                     {store.KeyQuery{Topic: "T", Key: "T1", Tags: true}, at[:2]},
		"tags are no key":          {store.KeyQuery{Topic: "T", Key: "T1"}, nil},
		"a key like tags":          {store.KeyQuery{Topic: "T", Key: "T#T1"}, at[6:7]},
		"no ASCII":                 {store.KeyQuery{Topic: "T", Key: "键", Tags: true}, at[5:6]},
		"twice in one record":      {store.KeyQuery{Topic: "T", Key: "twice"}, at[2:3]},
		"empty":                    {store.KeyQuery{Topic: "T", Key: ""}, nil},
		"collision":                {store.KeyQuery{Topic: "T", Key: "AaAa"}, at[3:4]},
		"the other":                {store.KeyQuery{Topic: "T", Key: "BBBB"}, at[4:5]},
		"a third, not there":       {store.KeyQuery{Topic: "T", Key: "AaBB"}, nil},
		"list of keys":             {store.KeyQuery{Topic: "T", Key: "a b"}, nil},
		"other topic":              {store.KeyQuery{Topic: "U", Key: "a"}, []int64{other}},
		"unknown topic":            {store.KeyQuery{Topic: "V", Key: "a"}, nil},
		"rolled back":              {store.KeyQuery{Topic: "T", Key: "rolledBack"}, nil},
		"half":                     {store.KeyQuery{Topic: "T", Key: "half"}, []int64{half}},
		"from its instant":         {store.KeyQuery{Topic: "T", Key: "b", Begin: 11_400}, at[1:2]},
		"behind it":                {store.KeyQuery{Topic: "T", Key: "b", Begin: 11_401}, nil},
		"up to its instant":        {store.KeyQuery{Topic: "T", Key: "b", End: 10_700}, at[:1]},
		"before it":                {store.KeyQuery{Topic: "T", Key: "b", End: 10_699}, nil},
		"backwards":                {store.KeyQuery{Topic: "T", Key: "b", Begin: 20_000, End: 10}, nil},
		"all of time":              {store.KeyQuery{Topic: "T", Key: "u1", Begin: math.MinInt64}, at[:1]},
	} {
		assert.EqualSlices(t, found(s, c.q), c.want, name)
	}
	result := s.Query(store.KeyQuery{Topic: "T", Key: "nothing", MaxNum: 1, End: math.MaxInt64})
	assert.Equal(t, result.LastOffset, half)
	assert.Equal(t, result.LastTimestamp, v.NowMillis())
}

func TestQuery_IsBoundedByMaxMsgsNumBatch(t *testing.T) {
	t.Parallel()
	opts := indexOptions(t.TempDir())
	opts.MaxMsgsNumBatch = 7
	s := keepOpen(t, opts)
	putKeyed(t, s, 0, 100)
	got := found(s, store.KeyQuery{Topic: "T", Key: "Tag0", Tags: true, MaxNum: 1000})
	assert.Len(t, got, 7)
	assert.True(t, slices.IsSorted(got), "found %d", got)
}

// TestIndex_Disabled_StaysAsItIs has a store whose index was built before.
func TestIndex_Disabled_StaysAsItIs(t *testing.T) {
	t.Parallel()
	opts := indexOptions(t.TempDir())
	s := mustOpen(t, opts)
	putKeyed(t, s, 0, 10)
	mustClose(t, s)
	opts.MessageIndexDisabled = true
	s = mustOpen(t, opts)
	putKeyed(t, s, 10, 10)
	assert.Len(t, found(s, store.KeyQuery{Topic: "T", Key: "k9"}), 1)
	assert.Len(t, found(s, store.KeyQuery{Topic: "T", Key: "k10"}), 0)
	mustClose(t, s)
	opts.MessageIndexDisabled = false
	mustClose(t, mustOpen(t, opts))
	verifyIndexFiles(t, opts)
}

// RocketMQ's files of 420,000,040 bytes open without a configured geometry and stay sparse.
func TestIndex_OfTheRealBrokersDefaultSize(t *testing.T) {
	t.Parallel()
	opts := options(t.TempDir())
	opts.MaxHashSlotNum, opts.MaxIndexNum = 5_000_000, 20_000_000
	s := mustOpen(t, opts)
	putKeyed(t, s, 0, 20)
	mustClose(t, s)
	remove(t, opts.Dir, "config")
	s = mustOpen(t, indexOptions(opts.Dir))
	assert.Equal(t, s.Stats().IndexBehind, 0, "bytes are indexed again")
	verifyIndex(t, s)
	putKeyed(t, s, 20, 20)
	verifyIndex(t, s)
	mustClose(t, s)
	files := require.Value(filepath.Glob(filepath.Join(opts.Dir, "index", "*")))(t)
	require.Equal(t, len(files), 1)
	info := require.Value(os.Stat(files[0]))(t)
	assert.Equal(t, info.Size(), 420_000_040, "bytes")
	allocated := require.Value(osfile.Stat(files[0]))(t).Allocated
	assert.True(t, allocated <= 64<<20, "%d bytes of the disk", allocated)
}

// On a full disk the index pauses and reports it, puts continue, and no key is missing afterwards.
func TestIndex_FullDisk_WaitsAndGoesOn(t *testing.T) {
	t.Parallel()
	opts := options("")
	opts.Memory, opts.MaxIndexNum = region.NewMemory(), 200_000
	s := keepOpen(t, opts)
	fill(t, s, 0, 2)
	opts.Memory.SetLimit(1)
	for i := range 3 {
		rec := keyed(i)
		rec.Internal = true // a client's is refused as soon as the store has seen that the disk is full
		putOK(t, s, rec)
	}
	require.Len(t, found(s, store.KeyQuery{Topic: "T", Key: "k1"}), 0, "found without room")
	stats := s.Stats()
	assert.True(t, stats.IndexError != nil && stats.IndexBehind != 0 && stats.FlushError == nil, "without room: %+v", stats)
	opts.Memory.SetLimit(0)
	await.Until(t, "the key is found", func() bool { return len(found(s, store.KeyQuery{Topic: "T", Key: "k1"})) == 1 })
	verifyIndex(t, s)
	await.Until(t, "the index catches up", func() bool { stats := s.Stats(); return stats.IndexError == nil && stats.IndexBehind == 0 })
}

// TestQuery_WhileBuilding queries from several goroutines while records are put, across many
// files of the index.
func TestQuery_WhileBuilding(t *testing.T) {
	t.Parallel()
	s := keepOpen(t, indexOptions(t.TempDir()))
	const n = 600
	var running sync.WaitGroup
	put := make(chan int, n)
	running.Go(func() {
		for i := range n {
			res, _ := s.Put(keyed(i), nil)
			assert.True(t, res.OK(), "put %d: %+v", i, res)
			put <- i
		}
		close(put)
	})
	for range 3 {
		running.Go(func() {
			for i := range put {
				assert.Len(t, found(s, store.KeyQuery{Topic: "T", Key: fmt.Sprintf("k%d", i)}), 1, i)
			}
		})
	}
	running.Wait()
	verifyIndex(t, s)
}

// TestIndex_FileNames_AreInTheOrderOfTheFiles makes many files within one millisecond.
func TestIndex_FileNames_AreInTheOrderOfTheFiles(t *testing.T) {
	t.Parallel()
	opts := indexOptions(t.TempDir())
	opts.Clock = clock.NewVirtual(1_700_000_000_999)
	s := mustOpen(t, opts)
	putKeyed(t, s, 0, 60)
	verifyIndex(t, s)
	mustClose(t, s)
	verifyIndexFiles(t, opts)
	for _, name := range indexNames(t, opts.Dir) {
		assert.Equal(t, len(name), len("index/")+17, name)
	}
}

// Flush does not sync the index, and a crash still loses no key.
func TestStore_Flush_LeavesTheIndexToTheFlusher(t *testing.T) {
	t.Parallel()
	opts := indexOptions("")
	opts.Memory = region.NewMemory()
	s := keepOpen(t, opts)
	putKeyed(t, s, 0, 40)
	verifyIndex(t, s)
	require.NoError(t, s.Flush())
	crashed := opts
	crashed.Memory = opts.Memory.Crash()
	files, err := crashed.Memory.List("index")
	assert.True(t, err == nil && len(files) == 0, "%d index files are durable, want none: %v", len(files), err)
	again := keepOpen(t, crashed)
	assert.Len(t, found(again, store.KeyQuery{Topic: "T", Key: "k39"}), 1)
	verifyIndex(t, again)
}

// FuzzIndexRecovery damages an index file and opens the store, cleanly stopped or not, with or without its meta file.
// Queries must terminate, return no wrong record and find new ones.
func FuzzIndexRecovery(f *testing.F) {
	f.Add(uint8(0), uint16(0), []byte{0, 0, 0, 0}, false, true)
	f.Add(uint8(3), uint16(36), []byte{0xFF, 0xFF, 0xFF, 0xFF}, true, true)
	f.Add(uint8(9), uint16(104), make([]byte, 400), true, false)
	f.Add(uint8(1), uint16(120), []byte{0x7F, 0, 0, 1, 0, 0, 0, 0}, false, false)
	f.Fuzz(func(t *testing.T, file uint8, at uint16, damage []byte, clean, keepMeta bool) {
		const n = 30
		opts := indexOptions("")
		opts.Memory, opts.Clock = region.NewMemory(), clock.NewVirtual(1_700_000_000_000)
		s := mustOpen(t, opts)
		putKeyed(t, s, 0, n)
		mustClose(t, s)
		opts = endedCopy(t, opts, clean)
		disk := opts.Memory
		if !keepMeta {
			require.NoError(t, disk.Remove("config/wheelmqStore.json"))
		}
		files := require.Value(disk.List("index"))(t)
		require.AtLeast(t, len(files), 4)
		hurt := int(file) % len(files)
		r := require.Value(disk.Open("index/"+files[hurt].Name, 0))(t)
		from := int(at) % len(r.Bytes())
		to := from + copy(r.Bytes()[from:], damage)

		s = keepOpen(t, opts)
		findsNothingFalse(t, s, n)
		const units = 40 + 4*smallSlots
		if !clean && hurt == len(files)-1 && keepMeta && to <= units {
			verifyIndex(t, s)
		}
		putKeyed(t, s, n, 10)
		for i := n; i < n+10; i++ {
			assert.Len(t, found(s, store.KeyQuery{Topic: "T", Key: fmt.Sprintf("k%d", i)}), 1, i)
		}
	})
}

// findsNothingFalse asks for every key: a record is found by a key it has, or not at all.
func findsNothingFalse(t *testing.T, s *store.Store, n int) {
	t.Helper()
	for i := range n {
		key := fmt.Sprintf("k%d", i)
		result := s.Query(store.KeyQuery{Topic: "T", Key: key, MaxNum: 64, End: math.MaxInt64})
		for _, r := range result.Records {
			v := require.Value(message.ParseVerify(r.Bytes))(t)
			keys := message.PropertyIndexKeys(v.Properties)
			assert.Equal(t, string(keys.Keys), fmt.Sprintf("k%d shared%d", i, i/3), "%s finds", key)
		}
		assert.AtMost(t, len(result.Records), 1, "%s finds this many records", key)
		result.Release()
	}
}
