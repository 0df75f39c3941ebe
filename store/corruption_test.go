package store_test

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// corrupted is how many records the damaged stores hold, over four log files and five files of
// each of two queues.
const corrupted = 990

// wreck is a stopped store and the positions of its records.
type wreck struct {
	dir  string
	puts []store.PutResult
}

func makeWreck(t *testing.T, dir string) wreck {
	t.Helper()
	s := mustOpen(t, options(dir))
	w := wreck{dir, lists.Of(corrupted, func(i int) store.PutResult { return putOK(t, s, record(i)) })}
	require.NoError(t, s.FlushStep())
	mustClose(t, s)
	return w
}

func (w wreck) copyTo(t *testing.T, dir string) wreck {
	t.Helper()
	require.NoError(t, os.CopyFS(dir, os.DirFS(w.dir)))
	return wreck{dir, w.puts}
}

const logFileSize = 128 << 10

// logAt overwrites the log at an offset.
func (w wreck) logAt(t *testing.T, at int64, b []byte) {
	t.Helper()
	overwrite(t, w.logFile(at), at%logFileSize, b)
}

func (w wreck) logFile(at int64) string {
	return filepath.Join(w.dir, "commitlog", fmt.Sprintf("%020d", at-at%logFileSize))
}

// flip turns a bit of record i, a number of bytes from its beginning.
func (w wreck) flip(t *testing.T, i int, at int64) {
	t.Helper()
	b := readFile(t, w.logFile(w.puts[i].CommitLogOffset))
	offset := w.puts[i].CommitLogOffset + at
	w.logAt(t, offset, []byte{b[offset%logFileSize] ^ 1})
}

// queueFile is file n of queue 0.
func (w wreck) queueFile(n int) string {
	return filepath.Join(w.dir, "consumequeue", "T", "0", fmt.Sprintf("%020d", n*100*20))
}

// touches reports whether record i has bytes in a range of the log.
func (w wreck) touches(i int, from, to int64) bool {
	at := w.puts[i].CommitLogOffset
	return at < to && at+int64(w.puts[i].Size) > from
}

func (w wreck) end() int64 {
	last := w.puts[len(w.puts)-1]
	return last.CommitLogOffset + int64(last.Size)
}

func (w wreck) write(t *testing.T, name string, b []byte) {
	t.Helper()
	write(t, w.dir, name, string(b))
}

// checkpoint is one that names an offset, and a time.
func checkpoint(offset, stamp int64) []byte {
	b := make([]byte, 4096)
	for at, v := range map[int]int64{0: stamp, 8: stamp, 32: offset, 40: offset} {
		binary.BigEndian.PutUint64(b[at:], uint64(v))
	}
	return b
}

// corruption is one kind of damage and its expected result.
type corruption struct {
	name   string
	damage func(t *testing.T, w wreck)
	// gone selects the lost records; nil means none. cut is the first record of a lost tail, whose queue offsets are
	// reused.
	gone func(w wreck, i int) bool
	cut  int
	// refused is the expected error of Open, which must then change nothing.
	refused string
}

func only(n int) func(wreck, int) bool { return func(_ wreck, i int) bool { return i == n } }

// TestCorruption_KeepsWhatIsNotDamaged has every file of a store damaged in every way, after a
// clean end and after a crash.
func TestCorruption_KeepsWhatIsNotDamaged(t *testing.T) {
	t.Parallel()
	base := makeWreck(t, t.TempDir())
	for _, table := range [][]corruption{logCorruptions(), queueCorruptions(), smallFileCorruptions()} {
		for _, c := range table {
			for _, clean := range []bool{true, false} {
				t.Run(fmt.Sprintf("%s, clean end %v", c.name, clean), func(t *testing.T) {
					t.Parallel()
					w := base.copyTo(t, filepath.Join(fixture.MemoryDir(t), "store"))
					if !clean {
						w.write(t, "abort", []byte("1"))
					}
					c.damage(t, w)
					c.check(t, w)
				})
			}
		}
	}
}

func (c corruption) check(t *testing.T, w wreck) {
	t.Helper()
	if c.refused != "" {
		before := fixture.Fingerprint(t, w.dir)
		assert.ErrorContains(t, refusal(options(w.dir)), c.refused)
		assert.Equal(t, fixture.Fingerprint(t, w.dir), before, "the store changed")
		return
	}
	s := mustOpen(t, options(w.dir))
	c.verify(t, s, w, corrupted)
	again := w.copyTo(t, filepath.Join(fixture.MemoryDir(t), "again"))
	next := cmp.Or(c.cut, corrupted)
	fill(t, s, next, 10)
	s = reopen(t, s, options(w.dir))
	c.verify(t, s, w, next+10)
	s = reopen(t, s, options(again.dir))
	c.verify(t, s, w, corrupted)
}

// verify wants every record below n that is not gone, in its place, and the queues' ends.
func (c corruption) verify(t *testing.T, s *store.Store, w wreck, n int) {
	t.Helper()
	end := n
	if c.cut > 0 && n == corrupted {
		end = c.cut
	}
	for i := range end {
		lost := c.gone != nil && i < corrupted && c.gone(w, i)
		if body, err := readBody(s, i); err != nil && !lost {
			t.Fatalf("record %d: %v", i, err)
		} else if err == nil && !bytes.Equal(body, record(i).Body) {
			t.Fatalf("record %d is %.20q", i, body)
		}
	}
	for id := range 2 {
		require.Equal(t, s.Queue([]byte("T"), int32(id)).Max(), int64(end+1-id)/2, "queue %d", id)
	}
}

// readBody reads record i through its queue.
func readBody(s *store.Store, i int) ([]byte, error) {
	q := s.Queue([]byte("T"), int32(i%2))
	if q == nil {
		return nil, fmt.Errorf("queue %d is missing", i%2)
	}
	u, ok := q.Unit(int64(i / 2))
	if !ok {
		return nil, fmt.Errorf("unit %d of queue %d is missing, it is [%d, %d)", i/2, i%2, q.Min(), q.Max())
	}
	slice, err := s.Record(u.CommitLogOffset, u.Size)
	if err != nil {
		return nil, err
	}
	defer slice.Release()
	v, err := message.ParseVerify(slice.Bytes)
	return bytes.Clone(v.Body), err
}

func logCorruptions() []corruption {
	return []corruption{
		{name: "no damage", damage: func(*testing.T, wreck) {}},
		{name: "torn tail", cut: corrupted - 1, damage: func(t *testing.T, w wreck) { w.logAt(t, w.end()-50, make([]byte, 50)) }},
		{name: "half-written record", cut: corrupted - 1, damage: func(t *testing.T, w wreck) {
			w.logAt(t, w.puts[corrupted-1].CommitLogOffset+40, make([]byte, w.puts[corrupted-1].Size-40))
		}},
		{name: "garbage past the end", damage: func(t *testing.T, w wreck) { w.logAt(t, w.end(), bytes.Repeat([]byte{0xEE}, 5000)) }},
		{name: "an old record past the end", damage: func(t *testing.T, w wreck) {
			b := readFile(t, w.logFile(0))
			w.logAt(t, w.end(), b[:w.puts[1].CommitLogOffset])
		}},
		{name: "zeroed page inside", gone: func(w wreck, i int) bool { return w.touches(i, 397_312, 401_408) },
			damage: func(t *testing.T, w wreck) { w.logAt(t, 397_312, make([]byte, 4096)) }},
		{name: "bit flip in a body", gone: only(980), damage: func(t *testing.T, w wreck) { w.flip(t, 980, 100) }},
		{name: "bit flip in a topic", gone: only(980), damage: func(t *testing.T, w wreck) { w.flip(t, 980, 89+int64(len(record(980).Body))) }},
		{name: "bit flip in a size", gone: only(980), damage: func(t *testing.T, w wreck) { w.flip(t, 980, 2) }},
		{name: "bit flip in a magic", gone: only(980), damage: func(t *testing.T, w wreck) { w.flip(t, 980, 5) }},
		{name: "zeroed page in an old file", gone: func(w wreck, i int) bool { return w.touches(i, 50_000, 54_096) },
			damage: func(t *testing.T, w wreck) { w.logAt(t, 50_000, make([]byte, 4096)) }},
		{name: "bit flip in an old file", gone: only(10), damage: func(t *testing.T, w wreck) { w.flip(t, 10, 100) }},
		{name: "bit flip in an old file and no queues", gone: only(10), damage: func(t *testing.T, w wreck) {
			w.flip(t, 10, 100)
			remove(t, w.dir, "consumequeue")
		}},
		{name: "middle file missing", refused: "commitlog/00000000000000131072 is missing",
			damage: func(t *testing.T, w wreck) { remove(t, w.dir, "commitlog/00000000000000131072") }},
		{name: "middle file short", refused: "commitlog/00000000000000131072 has 5000 bytes",
			damage: func(t *testing.T, w wreck) { truncate(t, w.logFile(logFileSize), 5000) }},
		{name: "middle file empty", refused: "commitlog/00000000000000131072 has 0 bytes",
			damage: func(t *testing.T, w wreck) { truncate(t, w.logFile(logFileSize), 0) }},
		{name: "last file short", refused: "commitlog/00000000000000393216 has 100000 bytes",
			damage: func(t *testing.T, w wreck) { truncate(t, w.logFile(3*logFileSize), 100_000) }},
		{name: "a file that is none of the log", refused: "commitlog/notes is not a log file",
			damage: func(t *testing.T, w wreck) { w.write(t, "commitlog/notes", []byte("x")) }},
		{name: "an empty file behind the last", damage: func(t *testing.T, w wreck) { w.write(t, "commitlog/00000000000000524288", nil) }},
		{name: "first file missing", gone: func(w wreck, i int) bool { return w.puts[i].CommitLogOffset < logFileSize },
			damage: func(t *testing.T, w wreck) { remove(t, w.dir, "commitlog/00000000000000000000") }},
	}
}

// oldUnits selects the records whose units are lost when an old queue file is damaged.
var oldUnits = map[string]func(wreck, int) bool{
	"half zero":  func(_ wreck, i int) bool { return i%2 == 0 && i < 100 },
	"all zero":   func(_ wreck, i int) bool { return i%2 == 0 && i < 200 },
	"of garbage": func(_ wreck, i int) bool { return i%2 == 0 && i < 200 },
}

func queueCorruptions() (table []corruption) {
	for n, which := range map[int]string{0: "first", 2: "middle", 4: "last"} {
		for what, damage := range map[string]func(t *testing.T, w wreck){
			"missing":    func(t *testing.T, w wreck) { require.NoError(t, os.Remove(w.queueFile(n))) },
			"empty":      func(t *testing.T, w wreck) { truncate(t, w.queueFile(n), 0) },
			"short":      func(t *testing.T, w wreck) { truncate(t, w.queueFile(n), 1000) },
			"not whole":  func(t *testing.T, w wreck) { truncate(t, w.queueFile(n), 1007) },
			"too long":   func(t *testing.T, w wreck) { truncate(t, w.queueFile(n), 4000) },
			"half zero":  func(t *testing.T, w wreck) { overwrite(t, w.queueFile(n), 0, make([]byte, 1000)) },
			"all zero":   func(t *testing.T, w wreck) { overwrite(t, w.queueFile(n), 0, make([]byte, 2000)) },
			"of garbage": func(t *testing.T, w wreck) { overwrite(t, w.queueFile(n), 0, bytes.Repeat([]byte{0xEE}, 2000)) },
		} {
			c := corruption{name: fmt.Sprintf("%s queue file %s", which, what), damage: damage}
			if n == 0 {
				// Recovery does not read old files, so it does not repair them.
				c.gone = oldUnits[what]
			}
			table = append(table, c)
		}
	}
	return append(table, []corruption{
		{name: "all queues missing", damage: func(t *testing.T, w wreck) { remove(t, w.dir, "consumequeue") }},
		{name: "one queue missing", damage: func(t *testing.T, w wreck) { remove(t, w.dir, "consumequeue/T/1") }},
		{name: "one queue's files missing", damage: func(t *testing.T, w wreck) {
			remove(t, w.dir, "consumequeue/T/1")
			require.NoError(t, os.Mkdir(w.dir+"/consumequeue/T/1", 0o755))
		}},
		{name: "queue behind the log", damage: func(t *testing.T, w wreck) {
			overwrite(t, w.queueFile(4), 10*20, make([]byte, 90*20))
		}},
		{name: "queue ahead of the log", cut: 970, damage: func(t *testing.T, w wreck) {
			at := w.puts[970].CommitLogOffset
			w.logAt(t, at, make([]byte, w.end()-at))
		}},
		{name: "units past the end", damage: func(t *testing.T, w wreck) {
			overwrite(t, w.queueFile(4), 95*20, unit(1000, 300))
			overwrite(t, w.queueFile(4), 96*20, unit(1<<40, 300))
		}},
		{name: "a unit of another record", damage: func(t *testing.T, w wreck) {
			overwrite(t, w.queueFile(4), 90*20, unit(w.puts[3].CommitLogOffset, w.puts[3].Size))
		}},
		{name: "a garbage unit", damage: func(t *testing.T, w wreck) {
			overwrite(t, w.queueFile(4), 89*20, bytes.Repeat([]byte{0x77}, 20))
		}},
		{name: "a garbage unit of an old record", gone: only(20), damage: func(t *testing.T, w wreck) {
			overwrite(t, w.queueFile(0), 10*20, bytes.Repeat([]byte{0x77}, 20))
		}},
		{name: "files that are none of a queue", damage: func(t *testing.T, w wreck) {
			w.write(t, "consumequeue/T/notes", []byte("x"))
			w.write(t, "consumequeue/T/0/notes", []byte("x"))
		}},
	}...)
}

func unit(offset int64, size int32) []byte {
	b := make([]byte, 20)
	binary.BigEndian.PutUint64(b, uint64(offset))
	binary.BigEndian.PutUint32(b[8:], uint32(size))
	return b
}

func smallFileCorruptions() (table []corruption) {
	const hour = 3_600_000
	for name, damage := range map[string]func(t *testing.T, w wreck){
		"missing":    func(t *testing.T, w wreck) { remove(t, w.dir, "checkpoint") },
		"empty":      func(t *testing.T, w wreck) { w.write(t, "checkpoint", nil) },
		"zero":       func(t *testing.T, w wreck) { w.write(t, "checkpoint", make([]byte, 4096)) },
		"short":      func(t *testing.T, w wreck) { w.write(t, "checkpoint", make([]byte, 20)) },
		"of garbage": func(t *testing.T, w wreck) { w.write(t, "checkpoint", bytes.Repeat([]byte{0xEE}, 4096)) },
		"an hour ahead": func(t *testing.T, w wreck) {
			w.write(t, "checkpoint", checkpoint(w.end(), w.puts[0].StoreTimestamp+hour))
		},
		"behind":                   func(t *testing.T, w wreck) { w.write(t, "checkpoint", checkpoint(w.puts[500].CommitLogOffset, 1)) },
		"past the end":             func(t *testing.T, w wreck) { w.write(t, "checkpoint", checkpoint(w.end()+1000, 1)) },
		"far past the end":         func(t *testing.T, w wreck) { w.write(t, "checkpoint", checkpoint(1<<60, 1)) },
		"in the middle of records": func(t *testing.T, w wreck) { w.write(t, "checkpoint", checkpoint(w.puts[500].CommitLogOffset+7, 1)) },
	} {
		table = append(table,
			corruption{name: "checkpoint " + name, damage: damage},
			corruption{name: "no meta, checkpoint " + name, damage: func(t *testing.T, w wreck) {
				remove(t, w.dir, "config")
				damage(t, w)
			}},
		)
	}
	// Whoever copies only the log has such a store.
	for _, c := range logCorruptions() {
		if c.gone == nil {
			continue
		}
		damage := c.damage
		c.name = "no meta, no checkpoint, " + c.name
		c.damage = func(t *testing.T, w wreck) {
			remove(t, w.dir, "config")
			remove(t, w.dir, "checkpoint")
			damage(t, w)
		}
		table = append(table, c)
	}
	for name, text := range map[string]string{
		"empty": "", "of garbage": "\x00\x01{", "of another kind": "[1]", "of nothing": "{}",
		"behind":       `{"epoch":5,"end":1000,"queues":2,"units":4}`,
		"past the end": `{"epoch":5,"end":1099511627776,"queues":2,"units":990}`,
		"wrong":        `{"epoch":5,"end":-1,"queues":-2,"units":-990,"heads":-1}`,
		"of too few":   `{"epoch":5,"end":300000,"queues":1,"units":1}`,
	} {
		table = append(table, corruption{name: "meta " + name, damage: func(t *testing.T, w wreck) {
			w.write(t, "config/wheelmqStore.json", []byte(text))
		}})
	}
	return append(table, []corruption{
		{name: "no abort marker", damage: func(t *testing.T, w wreck) { remove(t, w.dir, "abort") }},
		{name: "an abort marker of a stranger", damage: func(t *testing.T, w wreck) { w.write(t, "abort", []byte("what is this")) }},
		{name: "nothing but the log", damage: func(t *testing.T, w wreck) {
			for _, name := range []string{"consumequeue", "checkpoint", "config", "abort", "index"} {
				remove(t, w.dir, name)
			}
		}},
		{name: "leftovers of writing small files", damage: func(t *testing.T, w wreck) {
			w.write(t, "checkpoint.tmp", []byte("half"))
			w.write(t, "config/wheelmqStore.json.tmp", nil)
		}},
	}...)
}
