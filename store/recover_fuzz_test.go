package store_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// fuzzedStore is a small store that was closed: two log files, queues of several files.
func fuzzedStore(f *testing.F) store.Options {
	f.Helper()
	opts := memoryOptions(region.NewMemory())
	opts.Clock = clock.NewVirtual(1_700_000_000_000)
	opts.MaxMessageSize, opts.CommitLogFileSize, opts.ConsumeQueueFileSize = 4<<10, 70<<10, 30*20
	opts.MaxHashSlotNum, opts.MaxIndexNum = 16, 100
	s := openIdle(f, opts)
	fill(f, s, 0, 200)
	require.NoError(f, s.DeleteTopic("gone"))
	mustClose(f, s)
	return opts
}

// endedCopy returns the options of a copy of a store, which has ended cleanly or not.
func endedCopy(t *testing.T, opts store.Options, clean bool) store.Options {
	opts.Memory = opts.Memory.Crash()
	if !clean {
		require.NoError(t, opts.Memory.WriteFile("abort", []byte("1")))
	}
	return opts
}

// filesBelow names the files of a disk, sorted.
func filesBelow(t testing.TB, disk *region.Memory, dir string) (names []string) {
	t.Helper()
	entries := require.Value(disk.List(dir))(t)
	for _, e := range entries {
		name := strings.TrimPrefix(dir+"/"+e.Name, "./")
		if e.Dir {
			names = append(names, filesBelow(t, disk, name)...)
		} else {
			names = append(names, name)
		}
	}
	return names
}

// damage does to a disk what a script says. Each step takes: which file, what to do, where
// (i3), and for overwriting how many of the bytes that follow.
func damage(t *testing.T, disk *region.Memory, script []byte) {
	t.Helper()
	for len(script) >= 6 {
		files := filesBelow(t, disk, ".")
		if len(files) == 0 {
			break
		}
		name, op := files[int(script[0])%len(files)], script[1]%4
		at, n := int(script[2])<<16|int(script[3])<<8|int(script[4]), int(script[5])
		script = script[6:]
		b := require.Value(disk.ReadFile(name))(t)
		at = min(at%(len(b)+1), len(b))
		switch op {
		case 0:
			n = min(n, len(script))
			copy(b[at:], script[:n])
			script = script[n:]
		case 1:
			clear(b[at:min(len(b), at+n*16)])
		case 2:
			b = b[:at]
		case 3:
			require.NoError(t, disk.Remove(name))
			continue
		}
		require.NoError(t, disk.WriteFile(name, b))
	}
	require.NoError(t, disk.SyncAll())
}

// FuzzRecover opens damaged stores. Open must terminate, serve only valid records and keep later puts. A second Open
// must move no end and lose no message; it may correct more units, because it starts from a checkpoint.
func FuzzRecover(f *testing.F) {
	base := fuzzedStore(f)
	f.Add([]byte{0, 0, 0, 0, 7, 4, 1, 2, 3, 4}, true)
	f.Add([]byte{1, 1, 0, 80, 0, 200}, false)
	f.Add([]byte{4, 2, 0, 1, 0, 0, 6, 3, 0, 0, 0, 0}, false)
	f.Add([]byte{3, 0, 0, 0, 9, 3, '9', '9', '9', 0, 1, 0, 200, 0, 255}, true)
	f.Fuzz(func(t *testing.T, script []byte, clean bool) {
		opts := endedCopy(t, base, clean)
		damage(t, opts.Memory, script)
		s, err := store.Open(opts)
		if err != nil {
			require.Error(t, refusal(opts), "it was refused, and opened the next time")
			return
		}
		ends, messages := dump(t, s)
		opts.Memory = opts.Memory.Crash()
		s, err = store.Open(opts)
		require.NoError(t, err, "it was opened, and refused the next time")
		endsAgain, messagesAgain := dump(t, s)
		require.Equal(t, endsAgain, ends, "opened again")
		for m := range messages {
			require.True(t, messagesAgain[m], "opened again it lacks %s", m)
		}
		puts := lists.Of(3, func(i int) store.PutResult { return putOK(t, s, record(i)) })
		mustClose(t, s)
		s = openIdle(t, opts)
		for i, p := range puts {
			u, ok := s.Queue([]byte("T"), int32(i%2)).Unit(p.QueueOffset)
			require.True(t, ok && u.CommitLogOffset == p.CommitLogOffset && u.Size == p.Size, "put %d at %+v, its unit is %+v", i, p, u)
		}
		mustClose(t, s)
	})
}

// dump lists the ends of the log and of the queues, and each message that a consumer gets.
func dump(t *testing.T, s *store.Store) (ends string, messages map[string]bool) {
	t.Helper()
	ends = fmt.Sprintf("log [%d, %d)", s.MinCommitLogOffset(), s.MaxCommitLogOffset())
	messages = make(map[string]bool)
	for _, topic := range []string{"T", "gone"} {
		for _, q := range s.Queues(topic) {
			if q.Max() > 0 {
				ends += fmt.Sprintf(", %s/%d at %d", topic, q.QueueID(), q.Max())
			}
			// A damaged record may claim to be far ahead: what lies between is nothing.
			for at := max(q.Min(), q.Max()-1000); at < q.Max(); at++ {
				u, ok := q.Unit(at)
				require.True(t, ok, "unit %d of queue %d in [%d, %d) cannot be read", at, q.QueueID(), q.Min(), q.Max())
				if v, slice, err := s.ReadMessage(q, at, u); err == nil {
					messages[fmt.Sprintf("%s/%d/%d at log offset %d", topic, q.QueueID(), at, v.CommitLogOffset)] = true
					slice.Release()
				}
			}
		}
	}
	return ends, messages
}

// FuzzQueue opens a store, one of whose queue files has any content. What a reader gets from the
// queue are records or errors, and the other queue is as before.
func FuzzQueue(f *testing.F) {
	base := fuzzedStore(f)
	f.Add(uint8(0), []byte{}, true)
	f.Add(uint8(1), unit(0, 441), false)
	f.Add(uint8(3), append(unit(0, 0x7FFFFFFF), unit(441, -1)...), false)
	f.Fuzz(func(t *testing.T, file uint8, content []byte, clean bool) {
		opts := endedCopy(t, base, clean)
		files := filesBelow(t, opts.Memory, "consumequeue/T/0")
		b := make([]byte, 30*20)
		copy(b, content)
		require.NoError(t, opts.Memory.WriteFile(files[int(file)%len(files)], b))
		s := openIdle(t, opts)
		defer mustClose(t, s)
		other := s.Queue([]byte("T"), 1)
		assert.EqualSlices(t, []int64{other.Min(), other.Max()}, []int64{0, 100}, "the other queue")
		q, units := s.Queue([]byte("T"), 0), make([]store.Unit, 7)
		assert.Equal(t, q.Max(), 100, "the queue ends at")
		for at := q.Min(); at < q.Max(); {
			n, err := q.Units(at, units)
			require.NoError(t, err, at)
			require.NotEqual(t, n, 0, at)
			for _, u := range units[:n] {
				slice, err := s.Record(u.CommitLogOffset, u.Size)
				if err != nil {
					continue
				}
				v, err := message.ParseVerify(slice.Bytes)
				assert.True(t, err == nil && v.CommitLogOffset == u.CommitLogOffset, "%+v reads as %+v, %v", u, v, err)
				slice.Release()
			}
			at += int64(n)
		}
	})
}

// countedDisk counts the syncs of one file or directory.
type countedDisk struct {
	region.FS
	syncs atomic.Int64
}

type countedRegion struct {
	region.Region
	disk *countedDisk
}

func (d *countedDisk) Open(name string, size int) (region.Region, error) {
	r, err := d.FS.Open(name, size)
	return countedRegion{r, d}, err
}

func (r countedRegion) Sync(from, to int) error {
	r.disk.syncs.Add(1)
	return r.Region.Sync(from, to)
}

func (d *countedDisk) SyncDir(dir string) error {
	d.syncs.Add(1)
	return d.FS.SyncDir(dir)
}

// A sync may take 10 ms, so recovery must not sync thousands of queues one by one.
func TestRecovery_OfManyQueues_DoesNotSyncEach(t *testing.T) {
	t.Parallel()
	const queues = 400
	memory := region.NewMemory()
	opts := memoryOptions(memory)
	s := openIdle(t, opts) // nothing may write while Killed copies the files
	put := func(n int) {
		for i := range n {
			rec := record(0)
			rec.QueueID = int32(i)
			putOK(t, s, rec)
		}
	}
	put(queues / 2)
	require.NoError(t, s.Flush())
	put(queues) // half of them have files that the checkpoint knows nothing of
	disk := &countedDisk{FS: memory.Killed()}
	mustClose(t, s)
	opts.Memory, opts.FS = nil, disk
	s = keepOpen(t, opts)
	assert.Equal(t, len(s.Queues("T")), queues, "queues are there")
	for _, q := range s.Queues("T") {
		want := int64(1)
		if q.QueueID() < queues/2 {
			want = 2
		}
		require.Equal(t, q.Max(), want, "queue %d", q.QueueID())
	}
	assert.AtMost(t, disk.syncs.Load(), queues/4, "a start with %d queues took this many syncs", queues)
}
