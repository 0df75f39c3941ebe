package broker_test

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/fault"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/backup"
)

const sealedSlots = 16

// newSealedLab is a broker on disk whose files fill quickly.
func newSealedLab(t *testing.T, root string) *lab {
	l := newLab(t)
	l.disk, l.grouped = nil, true
	c := l.config
	c.StorePathRootDir, c.DiskSpaceWarningLevelRatio, c.TimerMaxDelaySec = root, 100, 400*86_400
	c.MaxMessageSize, c.MappedFileSizeCommitLog, c.MappedFileSizeConsumeQueue = 32<<10, 256<<10, 2000
	c.MessageIndexEnable, c.MaxHashSlotNum, c.MaxIndexNum = true, sealedSlots, 200
	return l
}

// backUp sends a snapshot to a directory.
func (l *lab) backUp(dir *backup.Dir) (copied int64) {
	l.t.Helper()
	snapshot := require.Value(l.broker.Snapshot())(l.t)
	defer snapshot.Close()
	r, w := io.Pipe()
	versions, sent := dir.Versions(), make(chan struct{})
	go func() {
		defer close(sent)
		w.CloseWithError(snapshot.Send(w, versions))
	}()
	copied, err := dir.Receive(r)
	r.CloseWithError(err)
	<-sent
	require.NoError(l.t, err)
	return copied
}

// comeToRest lets the timers and the index catch up with the log.
func (l *lab) comeToRest() {
	l.t.Helper()
	l.settle()
	l.queryCode("T", "any") // it wakes the builder of the index
	await.Until(l.t, "the index", func() bool { return l.broker.Unindexed() == 0 })
}

func newBackupDir(t *testing.T) *backup.Dir {
	dir := require.Value(backup.Create(t.TempDir()))(t)
	t.Cleanup(func() { assert.NoError(t, dir.Close()) })
	return dir
}

// sealedWorld takes a master and its slave through random events. All messages of a kind have one size, so that a file
// that is filled anew reaches the same lengths with other bytes.
type sealedWorld struct {
	*pair
	rng     *rand.Rand
	sent    int
	copies  map[string]sealedCopy // by version
	latest  *backup.Dir
	earlier string // a restored store that has not run yet
}

type sealedCopy struct{ name, meaning string }

func (w *sealedWorld) fill() {
	l := w.master
	for range 50 {
		w.sent++
		body := fmt.Sprintf("%06d", w.sent) + strings.Repeat("x", 400)
		l.sendTo("T", 0, body, message.PropertyKeys, body[:6])
		l.sendTo("T", 0, body, message.PropertyKeys, body[:6])
		delay := []string{"003000", "030000", "300000"}[w.sent%3]
		l.sendTo("U", 0, body, message.PropertyTimerDelaySec, delay, message.PropertyTimerKey, fmt.Sprintf("%03d", w.rng.IntN(100)))
	}
}

// record compares each file of a snapshot with the earlier ones of its version.
func (w *sealedWorld) record(l *lab) {
	snapshot := require.Value(l.broker.Snapshot())(w.t)
	defer snapshot.Close()
	var stream bytes.Buffer
	require.NoError(w.t, snapshot.Send(&stream, nil))
	for r := bufio.NewReader(&stream); ; {
		var f struct {
			Name, Version string
			Size, Length  int64
			End           bool
		}
		require.NoError(w.t, json.Unmarshal(require.Value(r.ReadBytes('\n'))(w.t), &f))
		content := make([]byte, f.Length)
		require.Value(io.ReadFull(r, content))(w.t)
		if f.End {
			return
		} else if f.Version == "" {
			continue
		}
		if strings.HasPrefix(f.Name, store.IndexDir) && f.Length < f.Size {
			content = content[40+4*sealedSlots:] // a recovery makes the header and the slots anew
		}
		got := sealedCopy{f.Name, fmt.Sprintf("%d of %d bytes, %x", f.Length, f.Size, sha256.Sum256(content))}
		if want, seen := w.copies[f.Version]; seen {
			require.Equal(w.t, got, want, "version %s", f.Version)
		}
		w.copies[f.Version] = got
	}
}

// damage overwrites bytes of a file. The versions that it has had may now name a damaged copy.
func (w *sealedWorld) damage(name string, at int64) {
	for version, c := range w.copies {
		if c.name == name {
			w.copies[version] = sealedCopy{name, "damaged"}
		}
	}
	path := filepath.Join(w.master.config.StorePathRootDir, name)
	before := require.Value(os.Stat(path))(w.t)
	f := require.Value(os.OpenFile(path, os.O_WRONLY, 0))(w.t)
	require.Value(f.WriteAt([]byte{0x77, 0x77, 0x77, 0x77}, at))(w.t)
	require.NoError(w.t, f.Close())
	require.NoError(w.t, os.Chtimes(path, time.Time{}, before.ModTime()))
}

func (w *sealedWorld) repair() {
	w.fill()
	w.record(w.master)
	s, c := w.master.broker.Store(), w.master.config
	q := s.Queue([]byte("T"), 0)
	at := q.Min() + w.rng.Int64N(q.Max()-q.Min())
	u := require.Value(q.ReadUnit(at))(w.t)
	if w.rng.IntN(2) == 0 {
		within := at * store.UnitSize % int64(c.MappedFileSizeConsumeQueue)
		w.damage(fmt.Sprintf("%s/T/0/%020d", store.ConsumeQueueDir, at*store.UnitSize-within), within+4)
		require.Equal(w.t, require.Value(s.CheckUnit(q, at, require.Value(q.ReadUnit(at))(w.t)))(w.t), u, "the repaired unit")
		return
	}
	slice := require.Value(s.ReadLog(u.CommitLogOffset, int(u.Size)))(w.t)
	whole := bytes.Clone(slice.Bytes)
	slice.Release()
	within := u.CommitLogOffset % c.MappedFileSizeCommitLog
	w.damage(fmt.Sprintf("%s/%020d", store.CommitLogDir, u.CommitLogOffset-within), within+200)
	require.NoError(w.t, s.Repair(store.Damage{Offset: u.CommitLogOffset, Size: int64(u.Size)}, func(int64) ([]byte, error) { return whole, nil }))
}

// goBack goes on with an earlier backup, which is also what a power cut leaves, and with an empty slave.
func (w *sealedWorld) goBack() {
	if w.earlier == "" {
		w.earlier = w.t.TempDir()
		w.master.backUp(w.latest)
		require.NoError(w.t, w.latest.Restore(w.earlier))
		w.fill()
		w.master.comeToRest()
		w.record(w.master)
	}
	w.master.close()
	w.slave.close()
	w.master.config.StorePathRootDir, w.slave.config.StorePathRootDir, w.earlier = w.earlier, w.t.TempDir(), ""
	w.master.open(0)
	w.slave.open(startMs)
	w.reopenFor(w.slave.broker.Store().Adopt(store.Origin{Epoch: w.master.broker.Store().Epoch()}))
	w.fill()
}

func (w *sealedWorld) step() {
	events := []struct {
		name string
		do   func()
	}{
		{"fill", w.fill},
		{"repair", w.repair},
		{"go back", w.goBack},
		{"advance", func() { w.master.advance(time.Duration(w.rng.IntN(30)) * time.Hour) }},
		{"save", func() { require.NoError(w.t, w.master.broker.Save()) }},
		{"restart", w.master.restart},
		{"purge", func() { w.fill(); w.master.purge("T") }},
		{"kill", func() {
			w.master.broker.Kill()
			_ = w.master.broker.Close() // its saves may fail
			w.master.open(0)
		}},
		{"delete the topic", func() { w.master.removeTopic("T"); w.master.setQueues("T", 1, 1); w.fill() }},
		{"rebuild", func() {
			w.master.close()
			lost := []string{store.ConsumeQueueDir, store.IndexDir, "timer/checkpoint"}[w.rng.IntN(3)]
			require.NoError(w.t, os.RemoveAll(filepath.Join(w.master.config.StorePathRootDir, lost)))
			w.master.open(0)
		}},
		{"fail over", func() {
			w.ship()
			w.fill() // the slave never gets these
			w.master.comeToRest()
			w.record(w.master)
			w.failover()
			w.fill()
			w.ship()
			w.record(w.slave)
		}},
	}
	e := events[w.rng.IntN(len(events))]
	w.t.Log(e.name)
	e.do()
}

// holdings are those of a restored backup.
func (w *sealedWorld) holdings(dir *backup.Dir) string {
	l := newSealedLab(w.t, w.t.TempDir())
	require.NoError(w.t, dir.Restore(l.config.StorePathRootDir))
	l.open(0)
	defer l.close()
	return l.holdings()
}

// holdings delivers all timers, and lists the messages and whether their keys lead to them.
func (l *lab) holdings() string {
	l.advance(5 * day)
	l.comeToRest()
	number := func(v *message.View) string { return string(v.Body[:6]) }
	plain, timers := mapMessages(l, "T", number), mapMessages(l, "U", number)
	for _, key := range slices.Compact(slices.Clone(plain)) {
		require.Equal(l.t, l.queryCode("T", key), remoting.Success, "key %s", key)
	}
	slices.Sort(timers)
	return fmt.Sprint(plain, timers)
}

func TestSnapshot_OneVersionHasOneMeaning(t *testing.T) {
	t.Parallel()
	for seed := range uint64(fixture.Size(30, 3)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			master, slave := newSealedLab(t, t.TempDir()), newSealedLab(t, t.TempDir())
			for _, l := range []*lab{master, slave} {
				l.faults = fault.New(fault.Options{Wire: clock.Real{}, Log: l.log})
			}
			w := &sealedWorld{
				pair: pairOf(t, master, slave), rng: rand.New(rand.NewPCG(seed, 0)), copies: make(map[string]sealedCopy), latest: newBackupDir(t),
			}
			master.setQueues("T", 1, 1)
			master.setQueues("U", 1, 1)
			w.fill()
			for range 14 {
				w.step()
				w.master.backUp(w.latest) // while timers and the index are still being written
				w.master.comeToRest()
				w.record(w.master)
			}
			full := newBackupDir(t)
			w.master.backUp(w.latest)
			assert.True(t, w.master.backUp(w.latest) < w.master.backUp(full), "the repeated backup skips nothing")
			want := w.holdings(full)
			assert.Equal(t, w.holdings(w.latest), want, "the repeated backup")
			assert.Equal(t, w.master.holdings(), want, "the broker itself")
		})
	}
}

func TestSnapshot_UnchangedTimersGoOnce(t *testing.T) {
	t.Parallel()
	timers := fixture.Size(100_000, 4000)
	for name, spanSec := range map[string]int{"within an hour": 3000, "over three days": 3 * 86_400, "over a year": 365 * 86_400} {
		t.Run(name, func(t *testing.T) {
			l := newSealedLab(t, t.TempDir())
			l.config.MappedFileSizeCommitLog, l.config.MaxIndexNum = 8<<20, 100_000
			l.openUntilTheEnd()
			l.setQueues("T", 1, 1)
			for n := range timers {
				l.sendTimer("T", "close the order if it is unpaid", message.PropertyTimerKey, fmt.Sprint("order-", n),
					"UNIQ_KEY", fmt.Sprintf("%032X", n), message.PropertyTimerDelaySec, strconv.Itoa(60+n*7919%spanSec))
			}
			l.comeToRest()
			require.NoError(t, l.broker.Save())
			dir := newBackupDir(t)
			first := l.backUp(dir)
			var again int64
			// The table of names may still merge its runs.
			await.Until(t, "a backup of less than 3 % of the first", func() bool { again = l.backUp(dir); return again < first*3/100 })
			t.Logf("%d bytes, then %d", first, again)
			restored := newSealedLab(t, t.TempDir())
			require.NoError(t, dir.Restore(restored.config.StorePathRootDir))
			restored.open(0)
			defer restored.close()
			restored.settle()
			assert.Len(t, mapPending(restored, func(broker.Pending) bool { return true }), timers, "pending after a restore")
			assert.Len(t, require.Value(restored.broker.FindNamed("T", "order-7"))(t), 1, "a named timer")
		})
	}
}
