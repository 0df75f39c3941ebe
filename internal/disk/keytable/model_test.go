package keytable

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.uber.org/goleak"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func open(t testing.TB, o Options, state []byte) *Table {
	t.Helper()
	o.Dir = "keys"
	table := require.Value(Open(o, state))(t)
	t.Cleanup(func() { require.NoError(t, table.Close()) })
	return table
}

func save(t testing.TB, table *Table) []byte {
	t.Helper()
	s := table.Snapshot()
	defer s.Release()
	state := require.Value(s.Sync())(t)
	table.Saved(state)
	return state
}

// expectContent compares a snapshot with a model, from a key on.
func expectContent(t testing.TB, s *Snapshot, model map[string]string, from string) {
	t.Helper()
	keys := slices.Sorted(maps.Keys(model))
	i, _ := slices.BinarySearch(keys, from)
	require.NoError(t, s.Ascend([]byte(from), func(key, value []byte) bool {
		if i == len(keys) || keys[i] != string(key) || model[keys[i]] != string(value) {
			t.Fatalf("entry %d of %d is %.40q = %.40q", i, len(keys), key, value)
		}
		i++
		return true
	}))
	if i != len(keys) {
		t.Fatalf("the scan ends before %.40q", keys[i])
	}
}

// world drives a table and a map with the same random steps.
type world struct {
	t       *testing.T
	rng     *rand.Rand
	fs      *region.Memory
	table   *Table
	model   map[string]string
	limited bool
	held    []heldSnapshot

	mu    sync.Mutex // guards the fields below, which the table's goroutine reads at a sync
	named []checkpoint
	cuts  []cut
}

type heldSnapshot struct {
	snapshot *Snapshot
	model    map[string]string
}

// checkpoint is a state that the owner's file may hold.
type checkpoint struct {
	state []byte
	model map[string]string
}

type cut struct {
	fs *region.Memory
	checkpoint
}

func (w *world) open(fs *region.Memory, c checkpoint) {
	w.fs, w.limited = fs, false
	w.model, w.named = maps.Clone(c.model), []checkpoint{c}
	fs.OnSync(func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if len(w.cuts) < 2 {
			w.cuts = append(w.cuts, cut{fs.Crash(), w.named[0]})
		}
	})
	w.table = open(w.t, Options{FS: fs, MemoryBytes: 32 << 10}, c.state)
}

func (w *world) key() string {
	n := w.rng.IntN(1500)
	switch {
	case n == 0:
		return ""
	case n < 6:
		return strings.Repeat("k", MaxKeyBytes-1) + fmt.Sprint(n)
	case n < 60:
		return strings.Repeat("\xff", n)
	case n < 120:
		return "zeros" + strings.Repeat("\x00", n-60)
	case n < 170:
		return fmt.Sprint(n%3, strings.Repeat("long", 200), n)
	}
	return fmt.Sprintf("topic%d\x00order-%d", n%3, n)
}

func (w *world) change() {
	key := w.key()
	if w.rng.IntN(3) == 0 {
		w.table.Delete([]byte(key))
		delete(w.model, key)
		return
	}
	value := fmt.Sprint(w.rng.Uint64())[:w.rng.IntN(8)]
	if w.rng.IntN(1000) == 0 {
		value = strings.Repeat("v", 70_000)
	}
	w.table.Put([]byte(key), []byte(value))
	w.model[key] = value
}

func (w *world) lookUp() {
	key := w.key()
	want, present := w.model[key]
	value, found, err := w.table.Get([]byte(key), []byte("buf"))
	tried, triedFound, known := w.table.TryGet([]byte(key), []byte("buf"))
	if err != nil || found != present || string(value) != "buf"+want || !known || triedFound != found || !bytes.Equal(tried, value) {
		w.t.Fatalf("%.40q is %.40q (%t, %v) and %.40q (%t, %t), want %.40q (%t)", key, value, found, err, tried, triedFound, known, want, present)
	}
}

// finish checks the oldest snapshot that is held, and sometimes makes it a checkpoint.
func (w *world) finish() {
	h := w.held[0]
	w.held = w.held[1:]
	defer h.snapshot.Release()
	expectContent(w.t, h.snapshot, h.model, w.key())
	if w.rng.IntN(4) == 0 {
		return
	}
	state, err := h.snapshot.Sync()
	if w.limited && errors.Is(err, region.ErrNoSpace) {
		return
	}
	require.NoError(w.t, err)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.named = append(w.named, checkpoint{state, h.model})
	if w.rng.IntN(4) > 0 {
		w.named = w.named[len(w.named)-1:]
		w.table.Saved(state)
	}
}

func (w *world) restart() {
	require.NoError(w.t, w.table.Close())
	for _, h := range w.held {
		expectContent(w.t, h.snapshot, h.model, "")
		h.snapshot.Release()
	}
	for _, c := range w.cuts {
		w.expectOpens(c.fs, c.checkpoint)
	}
	w.held, w.cuts = nil, nil
	fs := w.fs.Killed()
	if w.rng.IntN(2) == 0 {
		fs = w.fs.PowerCut(w.rng)
	}
	fs.SetLimit(0)
	w.open(fs, w.named[w.rng.IntN(len(w.named))])
}

func (w *world) expectOpens(fs *region.Memory, c checkpoint) {
	require.NoError(w.t, Check(fs, "keys", c.state))
	table := open(w.t, Options{FS: fs}, c.state)
	s := table.Snapshot()
	defer s.Release()
	expectContent(w.t, s, c.model, "")
	require.NoError(w.t, table.Close())
}

func (w *world) step() {
	switch n := w.rng.IntN(1000); {
	case n < 600:
		w.change()
	case n < 970:
		w.lookUp()
	case n < 980:
		w.held = append(w.held, heldSnapshot{w.table.Snapshot(), maps.Clone(w.model)})
	case n < 992 && len(w.held) > 0:
		w.finish()
	case n == 992:
		w.restart()
	case n == 993:
		w.limited = true
		w.fs.SetLimit(1 + w.rng.Int64N(1<<20))
	case n == 994 || n == 995:
		w.fs.SetLimit(0)
	case n == 996 && !w.limited:
		require.NoError(w.t, w.table.Compact())
	case n == 997:
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, c := range w.cuts {
			w.expectOpens(c.fs, c.checkpoint)
		}
		w.cuts = nil
	}
}

func TestTable_EqualsAMapThroughCrashesAndFullDisks(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w := &world{t: t, rng: rand.New(rand.NewPCG(seed, 1))}
			w.open(region.NewMemory(), checkpoint{model: map[string]string{}})
			for range 8000 {
				w.step()
			}
			w.restart()
			s := w.table.Snapshot()
			defer s.Release()
			expectContent(t, s, w.model, "")
		})
	}
}

func FuzzState(f *testing.F) {
	state := encodeState([]runFile{{id: 1, size: 100}, {id: 2, size: 1 << 40}})
	f.Add(state[:len(state)-4])
	f.Fuzz(func(t *testing.T, body []byte) {
		_, _ = Files(body)
		files, err := decodeState(binary.LittleEndian.AppendUint32(body[:len(body):len(body)], crc32.Checksum(body, castagnoli)))
		if err != nil {
			return
		}
		again, err := decodeState(encodeState(files))
		require.True(t, err == nil && len(again) == len(files), "%v becomes %v, %v", files, again, err)
	})
}

// reseal gives the blocks and the directory of a run the right checksums, so that the parsers behind them are reached.
func reseal(b []byte, id uint64) {
	for at := 0; at+blockHeader <= len(b); {
		end := at + int(binary.LittleEndian.Uint32(b[at+4:]))
		if end < at+blockHeader || end > len(b) {
			break
		}
		binary.LittleEndian.PutUint32(b[at:], checksum(id, at, b[at+4:end]))
		at = end
	}
	if end := len(b) - trailerBytes; end >= 0 {
		if from := end - int(binary.LittleEndian.Uint32(b[end:])); from >= 0 {
			binary.LittleEndian.PutUint32(b[end+4:], checksum(id, from, b[from:end]))
		}
	}
}

func FuzzRun(f *testing.F) {
	for _, keys := range []int{1, 150} {
		m := newMemtable(0)
		for n := range keys {
			m.put(entry{key: orderKey(nil, n), value: []byte("a value"), deleted: n == 3}, slotHash(orderKey(nil, n)))
		}
		r := require.Value(writeRun(region.NewMemory(), ".", m.from(nil)))(f)
		f.Add(r.data, orderKey(nil, 70))
	}
	f.Fuzz(func(t *testing.T, data, key []byte) {
		fs, file := region.NewMemory(), runFile{id: 7, size: len(data)}
		data = append([]byte(nil), data...)
		reseal(data, file.id)
		require.NoError(t, fs.WriteFile(file.base(), data))
		r, err := openRun(fs, ".", file)
		if err != nil {
			return
		}
		// Only a panic or a loop without end is wrong.
		_, _, _ = r.get(key, 1, true)
		_, _ = r.obsoleteShare(func(_, _ []byte) bool { return false })
		_, _ = r.check(), r.copyFilters()
		c, err := r.from(key)
		for ok := err == nil; ok; {
			ok, _ = c.next(new(entry))
		}
	})
}
