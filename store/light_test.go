package store_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/disk/keytable"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/backup"
	"github.com/wheelmq/wheelmq/store/offline"
	"github.com/wheelmq/wheelmq/store/region"
)

// lightBodies returns the bodies of a light queue from its Min on, with "-" for a filler.
func lightBodies(t *testing.T, s *store.Store, name string) string {
	t.Helper()
	q := s.Queue([]byte(name), 0)
	if q == nil {
		return "none"
	}
	list := []string{fmt.Sprint(q.Min(), ":")}
	for at := q.Min(); at < q.Max(); at++ {
		var units [1]store.Unit
		require.Value(q.Units(at, units[:]))(t)
		if units[0].Size == store.FillerSize {
			list = append(list, "-")
			continue
		}
		v, slice, err := s.ReadMessage(q, at, units[0])
		require.NoError(t, err)
		list = append(list, string(v.Body))
		slice.Release()
	}
	return strings.Join(list, " ")
}

func wantLight(t *testing.T, s *store.Store, namesAndBodies ...string) {
	t.Helper()
	for pair := range slices.Chunk(namesAndBodies, 2) {
		assert.Equal(t, lightBodies(t, s, pair[0]), pair[1], pair[0])
	}
}

// unstarted opens a store whose background work the test does by steps.
func unstarted(t testing.TB, opts store.Options) *store.Store {
	t.Helper()
	s := openIdle(t, opts)
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func emptyPair(t *testing.T) (master, slave *store.Store) {
	master, slave = masterOf(t, 0), follower(t, region.NewMemory())
	t.Cleanup(func() { assert.NoError(t, errors.Join(slave.Close(), master.Close())) })
	return master, slave
}

// expireAll fills the log's file and deletes it and all before it.
func expireAll(t *testing.T, s *store.Store) {
	t.Helper()
	for end := s.LogEnd(); s.MinCommitLogOffset() < end; s.ExpireStep() {
		putOK(t, s, &message.Record{Topic: "T", Body: make([]byte, 30<<10)})
		require.NoError(t, s.FlushStep())
	}
}

func wantSoundStore(t *testing.T, dir string, sound bool) {
	t.Helper()
	d := require.Value(offline.Open(region.OS{Root: dir, ReadOnly: true}))(t)
	defer d.Close()
	result, err := d.Check(nil)
	assert.True(t, err == nil && result.Damaged != sound, "the check: %+v, %v", result, err)
}

func TestLight_RecordHasItsOffsets(t *testing.T) {
	t.Parallel()
	s := unstarted(t, options(t.TempDir()))
	putOK(t, s, lightRecord("P", "first", "%LMQ%b"))
	rec := lightRecord("P", "second", "%LMQ%a", "plain", "%LMQ%b", "%LMQ%a")
	sent := string(rec.Properties)
	res := putOK(t, s, rec)
	v, slice, err := s.Read(res.CommitLogOffset, res.Size)
	require.NoError(t, err)
	defer slice.Release()
	want := sent + "INNER_MULTI_QUEUE_OFFSET\x010,-1,1,0\x02"
	assert.True(t, string(v.Properties) == want && string(rec.Properties) == sent, "stored %q, and the caller has %q", v.Properties, rec.Properties)
	wantLight(t, s, "%LMQ%a", "0: second", "%LMQ%b", "0: first second", "plain", "none", "%LMQ%c", "none")
	if s.Queue([]byte("%LMQ%a"), 1) != nil || !slices.Equal(s.QueueTopics(), []string{"P"}) || s.LightCount("") != 2 {
		t.Errorf("the topics are %q, with %d light queues", s.QueueTopics(), s.LightCount(""))
	}
	q := s.Queues("%LMQ%b")[0]
	assert.Equal(t, s.OffsetByTime(q, math.MaxInt64, false), 2)
	assert.Equal(t, q.Search(res.CommitLogOffset), 1)
	assert.True(t, s.UnitsInMemory(q, 0, 32))
}

func TestLight_Limits(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := unstarted(t, options(dir))
	names := lists.Of(lightname.MaxPerRecord+1, func(i int) string { return fmt.Sprint("%LMQ%", i) })
	crowded := lightRecord("P", "x", "%LMQ%a")
	crowded.Properties = message.PropertyAppend(crowded.Properties, "k", strings.Repeat("v", message.MaxPropertiesLength-len(crowded.Properties)-9))
	for rec, want := range map[*message.Record]store.Status{
		lightRecord("P", "x", names...):                                         store.MessageIllegal,
		lightRecord("P", "x", "%LMQ%"+strings.Repeat("n", lightname.MaxLength)): store.MessageIllegal,
		crowded: store.PropertiesSizeExceeded,
	} {
		res, _ := s.Put(rec, nil)
		assert.True(t, res.Status == want, "got %+v, want the status %d", res, want)
	}
	fill(t, s, 0, 3)
	require.NoError(t, s.DeleteTopic("T"))
	mustClose(t, s)
	assert.False(t, bytes.Contains(readFile(t, filepath.Join(dir, store.MetaFile)), []byte("light")), "the meta file names light queues")
	_, err := os.Stat(filepath.Join(dir, store.LightDir))
	assert.ErrorIs(t, err, os.ErrNotExist, "a store without light queues has their directory")
	s = unstarted(t, options(dir))
	putOK(t, s, lightRecord("P", "x", names[1:]...))
	assert.Equal(t, s.LightCount(""), lightname.MaxPerRecord, "queues")
}

// It does not run in parallel, because it counts the heap and the allocations of the process.
func TestLight_ManyQueuesAreCheap(t *testing.T) {
	n := fixture.Size(40_000, 20_000)
	opts := options(t.TempDir())
	opts.CommitLogFileSize, opts.MessageIndexDisabled = 16<<20, true
	opts.OnArrival = func(store.Arrival) {}
	s := unstarted(t, opts)
	name := func(i int) string { return lightname.OfLite("P", fmt.Sprintf("%05d", i)) }
	var odd []string
	for i := range n {
		putOK(t, s, lightRecord("P", "x", name(i)))
		if i%2 == 1 {
			odd = append(odd, name(i))
		}
	}
	rec := lightRecord("P", "x", name(0))
	assert.AtMost(t, testing.AllocsPerRun(1000, func() { s.Put(rec, nil) }), 0, "allocations")
	require.Len(t, require.Value(s.DeleteLight(odd, math.MaxInt64))(t), n/2, "deleted")
	for i := range n {
		_, exists := s.Light(name(i))
		require.Equal(t, exists, i%2 == 0, name(i))
	}
	mustClose(t, s)
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapObjects)
	}
	before := heap()
	s = unstarted(t, opts)
	assert.AtMost(t, heap()-before, int64(n/4), "the objects of the queues")
	var page []string
	require.NoError(t, s.EachLight(lightname.PrefixOf("P"), name(100), func(name string, _ store.LightQueue) bool {
		page = append(page, name)
		return len(page) < 2
	}))
	assert.EqualSlices(t, page, []string{name(102), name(104)})
	assert.Equal(t, s.LightCount(lightname.PrefixOf("P")), n/2)
	require.NoError(t, s.DeleteTopic("P"))
	assert.Equal(t, s.LightCount(""), 0)
}

func TestLight_NewMasterFinishesADeletion(t *testing.T) {
	t.Parallel()
	master, s := emptyPair(t)
	putOK(t, master, lightRecord("P", "old", "%LMQ%$P$old", "%LMQ%plain"))
	below := putOK(t, master, lightRecord("P", "new", "%LMQ%$P$new")).CommitLogOffset
	catchUp(t, s, master)
	require.NoError(t, s.DropQueues("P", below))
	wantLight(t, s, "%LMQ%$P$old", "0: old")
	require.NoError(t, errors.Join(s.Lead(), s.DropQueues("P", below)))
	wantLight(t, s, "%LMQ%$P$old", "none", "%LMQ%$P$new", "0: new", "%LMQ%plain", "0: old")
	require.NoError(t, s.DeleteTopic("%LMQ%plain"))
	wantLight(t, s, "%LMQ%plain", "none")
}

func TestLight_SendsAndDeletionsMeet(t *testing.T) {
	t.Parallel()
	for _, syncFlush := range []bool{false, true} {
		opts := options("")
		opts.Memory, opts.SyncFlush = region.NewMemory(), syncFlush
		s := mustOpen(t, opts)
		var group sync.WaitGroup
		for range 3 {
			group.Go(func() {
				for range 300 {
					s.Put(lightRecord("P", "x", "%LMQ%a"), nil)
				}
			})
		}
		group.Go(func() {
			for range 100 {
				_, err := s.DeleteLight([]string{"%LMQ%a"}, math.MaxInt64)
				assert.NoError(t, errors.Join(err, s.EachLight("", "", func(string, store.LightQueue) bool { return true }), s.Flush()))
			}
		})
		group.Wait()
		mustClose(t, s)
		s = unstarted(t, opts)
		next := int64(0)
		require.NoError(t, s.Scan(0, func(v *message.View) error {
			offset, entered := store.LightOffset(v, "%LMQ%a")
			if entered && offset != next {
				return fmt.Errorf("a record has the offset %d, want %d", offset, next)
			}
			next++
			if !entered {
				next = 0
			}
			return nil
		}))
		q, _ := s.Light("%LMQ%a")
		assert.True(t, q.Max == next, "the queue is %+v, want it to end at %d", q, next)
	}
}

func TestLight_EndsOutliveRecordsAndDeadUnitsGo(t *testing.T) {
	t.Parallel()
	opts := options(t.TempDir())
	s := unstarted(t, opts)
	for range 500 {
		putOK(t, s, lightRecord("P", "old", "%LMQ%a", "%LMQ%b"))
	}
	require.Value(s.DeleteLight([]string{"%LMQ%b"}, math.MaxInt64))(t)
	before, _ := s.Light("%LMQ%a")
	expireAll(t, s)
	require.NoError(t, s.LightStep())
	assert.AtMost(t, s.LightRows(), 100, "the table: rows")
	mustClose(t, s)
	s = unstarted(t, opts)
	before.Min = 500
	after, _ := s.Light("%LMQ%a")
	assert.Equal(t, after, before, "the queue")
	putOK(t, s, lightRecord("P", "new", "%LMQ%a", "%LMQ%b"))
	wantLight(t, s, "%LMQ%a", "500: new", "%LMQ%b", "0: new")
}

// lightStore leaves a closed store in which the queue a has lost its first record, and all of gone have expired.
func lightStore(t *testing.T) (dir string, born int64) {
	dir = t.TempDir()
	s := unstarted(t, options(dir))
	fill(t, s, 0, 1)
	born = putOK(t, s, lightRecord("P", "expired", "%LMQ%a", "%LMQ%gone")).CommitLogOffset
	expireAll(t, s)
	putOK(t, s, lightRecord("P", "one", "%LMQ%a", "%LMQ%b", "%LMQ%deleted"))
	require.Value(s.DeleteLight([]string{"%LMQ%b", "%LMQ%deleted"}, math.MaxInt64))(t)
	putOK(t, s, lightRecord("P", "two", "%LMQ%a", "%LMQ%b"))
	for range 300 { // the last blocks of the table hold only units
		putOK(t, s, lightRecord("P", "x", "%LMQ%long"))
	}
	mustClose(t, s)
	return dir, born
}

func wantLightStore(t *testing.T, s *store.Store, gone string) {
	t.Helper()
	wantLight(t, s, "%LMQ%a", "1: one two", "%LMQ%b", "0: two", "%LMQ%deleted", "none", "%LMQ%gone", gone,
		"%LMQ%long", "0:"+strings.Repeat(" x", 300))
}

func TestLight_DamagedTableIsRebuilt(t *testing.T) {
	t.Parallel()
	dir, born := lightStore(t)
	files := require.Value(filepath.Glob(filepath.Join(dir, store.LightDir, "*")))(t)
	for _, name := range files {
		if b, _ := os.ReadFile(name); len(b) > 3000 {
			b[2500] ^= 1
			require.NoError(t, os.WriteFile(name, b, 0o600))
		}
	}
	wantSoundStore(t, dir, false)
	s := unstarted(t, options(dir))
	q := s.Queue([]byte("%LMQ%long"), 0)
	_, err := q.Units(0, make([]store.Unit, 300))
	require.True(t, errors.Is(err, keytable.ErrDamaged) && s.Stats().LightError != nil, "the read: %v; the state: %v", err, s.Stats().LightError)
	assert.True(t, s.UnitsInMemory(q, 0, 300), "a reader would load the units for ever")
	mustClose(t, s)
	s = unstarted(t, options(dir))
	wantLightStore(t, s, "1:")
	if q, _ := s.Light("%LMQ%a"); q.Born != born || q.Partial || s.Stats().LightError != nil {
		t.Errorf("the queue is %+v; the state: %v", q, s.Stats().LightError)
	}
	mustClose(t, s)
	wantSoundStore(t, dir, true)
}

func TestLight_LostTableIsRebuilt(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(dir string){
		"removed": func(dir string) { require.NoError(t, os.RemoveAll(filepath.Join(dir, store.LightDir))) },
		"an older release has run": func(dir string) {
			meta := readFile(t, filepath.Join(dir, store.MetaFile))
			write(t, dir, store.MetaFile, strings.Replace(string(meta), "lightQueues", "unknown", 1))
		},
	} {
		dir, born := lightStore(t)
		lose(dir)
		s := unstarted(t, options(dir))
		wantLightStore(t, s, "none")
		a, _ := s.Light("%LMQ%a")
		b, _ := s.Light("%LMQ%b")
		assert.True(t, a.Continues(born), "%s: the queues are %+v and %+v", name, a, b)
		assert.False(t, b.Continues(a.Born), "%s: the queues are %+v and %+v", name, a, b)
	}
}

func TestLight_BackupWhileItRuns(t *testing.T) {
	t.Parallel()
	dir, _ := lightStore(t)
	opts := options(dir)
	var source *backup.Source
	opts.Wrap = func(fs region.FS) region.FS {
		source = backup.NewSource(fs, dir)
		return source
	}
	s := unstarted(t, opts)
	putOK(t, s, lightRecord("P", "unsaved", "%LMQ%new"))
	snapshot := require.Value(source.Snapshot(s, 1))(t)
	defer snapshot.Close()
	for range 700 { // merges replace the files
		putOK(t, s, lightRecord("P", "later", "%LMQ%new"))
	}
	require.NoError(t, errors.Join(s.FlushStep(), s.LightStep(), s.FlushStep(), s.LightStep()))
	var stream strings.Builder
	require.NoError(t, snapshot.Send(&stream, nil))
	restored := t.TempDir()
	selection := backup.Selection{Names: []string{store.ConsumeQueueDir, store.IndexDir, store.LightDir, "config", "checkpoint", "abort"}}
	require.NoError(t, backup.StageSeed(restored, selection, strings.NewReader(stream.String()), func(_, _ int64) {}))
	require.Value(backup.InstallSeed(restored))(t)
	s = unstarted(t, options(restored))
	wantLightStore(t, s, "1:")
	wantLight(t, s, "%LMQ%new", "0: unsaved")
}

func TestLight_FullDiskRefusesInTheEnd(t *testing.T) {
	fixture.Large(t)
	t.Parallel()
	disk := &fullForLight{FS: region.NewMemory()}
	opts := options("")
	opts.FS, opts.CommitLogFileSize, opts.MessageIndexDisabled = disk, 32<<20, true
	s := unstarted(t, opts)
	disk.full.Store(true)
	stored := 0
	name := func(i int) string { return fmt.Sprint("%LMQ%", strings.Repeat("n", lightname.MaxLength-12), i) }
	for ; ; stored++ {
		if res, _ := s.Put(lightRecord("P", "x", name(stored)), nil); !res.OK() {
			require.Equal(t, res.Status, store.ServiceNotAvailable, res)
			require.Contains(t, res.Reason, "light queue entries")
			break
		}
	}
	fill(t, s, 0, 1)
	require.NoError(t, s.Flush())
	disk.full.Store(false)
	require.NoError(t, s.LightStep())
	s.CheckSpace()
	putOK(t, s, lightRecord("P", "x", name(stored)))
	mustClose(t, s)
	s = unstarted(t, opts)
	assert.Equal(t, s.LightCount(""), stored+1, "%d of %d queues", s.LightCount(""), stored+1)
}

// fullForLight has no space for the table of light queues.
type fullForLight struct {
	region.FS
	full atomic.Bool
}

func (d *fullForLight) Open(name string, size int) (region.Region, error) {
	if d.full.Load() && strings.HasPrefix(name, store.LightDir) {
		return nil, region.ErrNoSpace
	}
	return d.FS.Open(name, size)
}

func TestLight_RepairGivesTheUnitBack(t *testing.T) {
	t.Parallel()
	master, s := emptyPair(t)
	var lost store.PutResult
	for _, body := range []string{"one", "two", "three"} {
		if res := putOK(t, master, lightRecord("P", body, "%LMQ%a")); body == "two" {
			lost = res
		}
	}
	piece := require.Value(master.ReadLog(0, followedFileSize))(t)
	defer piece.Release()
	damaged := slices.Clone(piece.Bytes)
	damaged[lost.CommitLogOffset+5] ^= 1
	end, err := s.Append(0, damaged)
	require.NoError(t, errors.Join(err, s.Confirm(end)))
	wantLight(t, s, "%LMQ%a", "0: one - three")
	require.NoError(t, s.Repair(s.Damages().List[0], func(at int64) ([]byte, error) { return piece.Bytes[at:], nil }))
	wantLight(t, s, "%LMQ%a", "0: one two three")
}

func TestLight_DamageThatItsReaderFindsIsRepaired(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := unstarted(t, options(dir))
	putOK(t, s, lightRecord("P", "first", "%LMQ%other"))
	res := putOK(t, s, lightRecord("P", "intact", "%LMQ%a"))
	slice, err := s.Record(res.CommitLogOffset, res.Size)
	require.NoError(t, err)
	intact := slices.Clone(slice.Bytes)
	slice.Bytes[bytes.Index(intact, []byte("intact"))] ^= 1
	slice.Release()
	q := s.Queue([]byte("%LMQ%a"), 0)
	u, _ := q.Unit(0)
	_, err = s.CheckUnit(q, 0, u)
	require.ErrorIs(t, err, store.ErrDamaged, "the read")
	require.NoError(t, s.Repair(s.Damages().List[0], func(int64) ([]byte, error) { return intact, nil }))
	wantLight(t, s, "%LMQ%a", "0: intact")
}

func TestLight_ExportAndReturn(t *testing.T) {
	t.Parallel()
	dir, _ := lightStore(t)
	s := unstarted(t, options(dir))
	dead := lightRecord("%DLQ%g", "dead", "%LMQ%b")
	dead.Properties = message.PropertyAppend(dead.Properties, lightname.PropertyOffsets, "0")
	letter := putOK(t, s, dead)
	last := putOK(t, s, lightRecord("P", "three", "%LMQ%b", "%LMQ%expired"))
	require.NoError(t, s.ExportLight())
	mustClose(t, s)
	wantSoundStore(t, dir, true)

	// This is what RocketMQ does: it appends the dead letter, and deletes a queue without a record.
	const file = "consumequeue/%LMQ%b/0/00000000000000000000"
	units := readFile(t, filepath.Join(dir, file))
	u := store.DecodeUnit(units[store.UnitSize:])
	require.True(t, u.CommitLogOffset == last.CommitLogOffset && u.TagsCode == message.TagsHash([]byte("TagA")), "exported %+v", u)
	copy(units[2*store.UnitSize:], units[store.UnitSize:2*store.UnitSize])
	binary.BigEndian.PutUint64(units[store.UnitSize:], uint64(letter.CommitLogOffset))
	binary.BigEndian.PutUint32(units[store.UnitSize+8:], uint32(letter.Size))
	write(t, dir, file, string(units))
	require.NoError(t, os.RemoveAll(filepath.Join(dir, "consumequeue/%LMQ%expired")))
	now := clock.Real{}.NowMillis()
	asForeign(t, dir, true, now, now)
	wantSoundStore(t, dir, true)

	s = unstarted(t, options(dir))
	inside, end := s.LightOffsetFromRocketMQ("%LMQ%b", 2), s.LightOffsetFromRocketMQ("%LMQ%b", 3)
	assert.True(t, inside == 1 && end == 3, "the groups go on at %d and %d", inside, end)
	putOK(t, s, lightRecord("P", "four", "%LMQ%b", "%LMQ%gone"))
	for range 2 {
		wantLight(t, s, "%LMQ%a", "1: one two", "%LMQ%b", "0: two three - four", "%LMQ%gone", "1: four", "%LMQ%expired", "none")
		mustClose(t, s)
		s = unstarted(t, options(dir))
	}
	left, _ := filepath.Glob(filepath.Join(dir, "consumequeue", "%LMQ%*"))
	assert.Len(t, left, 0, "left")
}

func TestLight_GivenQueuesAreKept(t *testing.T) {
	t.Parallel()
	dir, _ := lightStore(t)
	opts := options(dir)
	opts.LightQueues = map[string]store.LightBounds{"%LMQ%a": {Min: 2, Max: 3}, "%LMQ%x": {Max: 7}, "%LMQ%y": {Max: 7}}
	mustClose(t, unstarted(t, opts))
	s := unstarted(t, options(dir))
	putOK(t, s, lightRecord("P", "x", "%LMQ%x"))
	putOK(t, s, lightRecord("P", "y", "%LMQ%y"))
	wantLight(t, s, "%LMQ%a", "2: two", "%LMQ%b", "none", "%LMQ%x", "7: x", "%LMQ%y", "7: y")
}

func TestLight_TopicWithSuchANameStays(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := unstarted(t, options(dir))
	putBody(t, s, "%LMQ%quiet", "expired")
	expireAll(t, s)
	putBody(t, s, "%LMQ%busy", "kept")
	mustClose(t, s)
	write(t, dir, "config/topics.json", `{"topicConfigTable":{"%LMQ%quiet":{}}}`)
	s = unstarted(t, options(dir))
	if got := bodies(t, s, "%LMQ%busy"); len(got) != 1 || s.LightCount("") != 0 || putBody(t, s, "%LMQ%quiet", "x").QueueOffset != 1 {
		t.Errorf("the topic holds %q, and there are %d light queues", got, s.LightCount(""))
	}
}

// FuzzLight_Properties checks that a master's properties and a replica's reading of them agree.
func FuzzLight_Properties(f *testing.F) {
	f.Add([]byte("INNER_MULTI_DISPATCH\x01%LMQ%a,,x,%LMQ%a,%LMQ%,\x02INNER_MULTI_QUEUE_OFFSET\x019"))
	f.Add([]byte("INNER_MULTI_DISPATCH\x01%LMQ%x\x02INNER_MULTI_DISPATCH\x01%LMQ%a\x01"))
	f.Add([]byte("INNER_MULTI_QUEUE_OFFSET\x010\x02INNER_MULTI_DISPATCH\x01"))
	f.Fuzz(func(t *testing.T, properties []byte) {
		master, s := emptyPair(t)
		for range 2 {
			if res, _ := master.Put(&message.Record{Topic: "P", Body: []byte("x"), Properties: properties[:min(len(properties), 300)]}, nil); !res.OK() {
				return
			}
		}
		catchUp(t, s, master)
		require.NoError(t, master.EachLight("", "", func(name string, _ store.LightQueue) bool {
			wantLight(t, master, name, "0: x x")
			wantLight(t, s, name, "0: x x")
			return true
		}))
		assert.Equal(t, master.LightCount(""), s.LightCount(""))
	})
}
