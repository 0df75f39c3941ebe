package store_test

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// asForeign makes a directory look like RocketMQ's: no meta file, a timer checkpoint, and a checkpoint offset other
// than the log end.
func asForeign(t *testing.T, dir string, clean bool, physic, logics int64) {
	t.Helper()
	remove(t, dir, "config/wheelmqStore.json")
	write(t, dir, "config/timercheck", string(make([]byte, 4096)))
	b := make([]byte, 4096)
	binary.BigEndian.PutUint64(b, uint64(physic))
	binary.BigEndian.PutUint64(b[8:], uint64(logics))
	write(t, dir, "checkpoint", string(b))
	if !clean {
		write(t, dir, "abort", "1")
	}
}

func putBody(t *testing.T, s *store.Store, topic, body string) store.PutResult {
	t.Helper()
	rec := record(0)
	rec.Topic, rec.Body = topic, []byte(body)
	return putOK(t, s, rec)
}

// bodies are what a topic's queue 0 holds, in order.
func bodies(t *testing.T, s *store.Store, topic string) (list []string) {
	t.Helper()
	q := s.Queue([]byte(topic), 0)
	if q == nil {
		return nil
	}
	for at := q.Min(); at < q.Max(); at++ {
		u, _ := q.Unit(at)
		slice := require.Value(s.Record(u.CommitLogOffset, u.Size))(t)
		v := require.Value(message.Parse(slice.Bytes))(t)
		list = append(list, string(v.Body))
		slice.Release()
	}
	return list
}

// RocketMQ deleted one topic and recreated another. Only the queues show that.
func TestOpen_ForeignDirectory_DeletedTopicsStayDeleted(t *testing.T) {
	t.Parallel()
	for name, clean := range map[string]bool{"stopped": true, "killed": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, dir := filledStore(t, 0)
			for i := range 5 {
				putBody(t, s, "Gone", fmt.Sprint("gone ", i))
				putBody(t, s, "Again", fmt.Sprint("first life ", i))
			}
			fill(t, s, 0, 1000)
			for _, topic := range []string{"Gone", "Again"} {
				require.NoError(t, s.DeleteTopic(topic))
			}
			putBody(t, s, "Again", "second life")
			end := s.MaxCommitLogOffset()
			mustClose(t, s)
			asForeign(t, dir, clean, 1<<60, 1<<60)
			for range 2 {
				s = mustOpen(t, options(dir))
				assert.EqualSlices(t, bodies(t, s, "Again"), []string{"second life"})
				assert.Len(t, bodies(t, s, "Gone"), 0, "the deleted topic")
				verify(t, s, 1000)
				assert.Equal(t, s.MaxCommitLogOffset(), end, "the log ends at")
				mustClose(t, s)
			}
		})
	}
}

// TestOpen_ForeignDirectory_QueuesBehindTheLog has records that RocketMQ did not dispatch
// before it was killed.
func TestOpen_ForeignDirectory_QueuesBehindTheLog(t *testing.T) {
	t.Parallel()
	s, dir := filledStore(t, 1000)
	mustClose(t, s)
	asForeign(t, dir, false, 0, 0)
	// The last units of both queues were never written.
	for id := range 2 {
		overwrite(t, filepath.Join(dir, fmt.Sprintf("consumequeue/T/%d/%020d", id, 400*20)), 50*20, make([]byte, 50*20))
	}
	verify(t, keepOpen(t, options(dir)), 1000)
}

// RocketMQ flushes its log far more often than its queues, so a power loss can take the units of several log files.
func TestOpen_ForeignDirectory_QueuesFlushedLongBeforeTheLog(t *testing.T) {
	t.Parallel()
	s, dir := filledStore(t, 1000)
	mustClose(t, s)
	asForeign(t, dir, false, 1<<60, 1)
	for first := 100; first < 500; first += 100 { // queue 0 happens to be complete
		remove(t, dir, fmt.Sprintf("consumequeue/T/1/%020d", first*20))
	}
	verify(t, keepOpen(t, options(dir)), 1000)
}

// TestOpen_ForeignDirectory_DamageInside_CostsOnlyWhatIsDamaged breaks a record in the first
// file: what is behind it must not be taken for garbage.
func TestOpen_ForeignDirectory_DamageInside_CostsOnlyWhatIsDamaged(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ clean, queues bool }{
		"stopped": {true, true}, "killed": {false, true}, "stopped, without queues": {true, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, dir := filledStore(t, 100)
			hurt, _ := s.Put(record(100), nil)
			fill(t, s, 101, 900)
			end := s.MaxCommitLogOffset()
			mustClose(t, s)
			asForeign(t, dir, c.clean, 1<<60, 1<<60)
			if !c.queues {
				remove(t, dir, "consumequeue")
			}
			overwrite(t, filepath.Join(dir, "commitlog", fmt.Sprintf("%020d", 0)), hurt.CommitLogOffset+100, []byte{0xEE, 0xEE})
			s = keepOpen(t, options(dir))
			assert.Equal(t, s.MaxCommitLogOffset(), end, "the log ends at")
		})
	}
}

// TestOpen_AfterTheRealBroker simulates RocketMQ appending to a WheelMQ store, which leaves a stale meta file.
func TestOpen_AfterTheRealBroker(t *testing.T) {
	t.Parallel()
	s, dir := filledStore(t, 600)
	putBody(t, s, "Again", "first life")
	mustClose(t, s)
	notes := readFile(t, filepath.Join(dir, "config/wheelmqStore.json"))
	s = mustOpen(t, options(dir))
	fill(t, s, 600, 400)
	require.NoError(t, s.DeleteTopic("Again"))
	putBody(t, s, "Again", "second life")
	end := s.MaxCommitLogOffset()
	mustClose(t, s)
	asForeign(t, dir, true, 1<<60, 1<<60)
	write(t, dir, "config/wheelmqStore.json", string(notes))
	s = keepOpen(t, options(dir))
	verify(t, s, 1000)
	assert.EqualSlices(t, bodies(t, s, "Again"), []string{"second life"})
	assert.Equal(t, s.MaxCommitLogOffset(), end, "the log ends at")
}

// TestOpen_ForeignDirectory_QueueAheadOfTheLog has units of records that a power cut took: they
// make room for what is put next.
func TestOpen_ForeignDirectory_QueueAheadOfTheLog(t *testing.T) {
	t.Parallel()
	for name, offset := range map[string]int64{"in the last file": 0, "past the last file": 1 << 30} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, dir := filledStore(t, 1010)
			ahead := offset + s.MaxCommitLogOffset() + 1000
			mustClose(t, s)
			asForeign(t, dir, false, 1<<60, 1<<60)
			unit := binary.BigEndian.AppendUint64(nil, uint64(ahead))
			unit = binary.BigEndian.AppendUint64(append(unit, 0, 0, 1, 0), 7)
			overwrite(t, filepath.Join(dir, "consumequeue/T/0", fmt.Sprintf("%020d", 500*20)), 5*20, unit)
			s = keepOpen(t, options(dir))
			verify(t, s, 1010)
			fill(t, s, 1010, 10)
			verify(t, s, 1020)
		})
	}
}

// A rebuilt index file keeps RocketMQ's geometry, the only one that RocketMQ can read.
func TestOpen_ForeignDirectory_IndexKeepsItsSizes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	opts := options(dir)
	opts.MaxHashSlotNum, opts.MaxIndexNum = 100, 400
	s := mustOpen(t, opts)
	rec := record(0)
	rec.Properties = message.PropertyAppend(rec.Properties, message.PropertyKeys, "k")
	putOK(t, s, rec)
	mustClose(t, s)
	asForeign(t, dir, false, 0, 0)
	mustClose(t, mustOpen(t, options(dir)))
	files := require.Value(filepath.Glob(filepath.Join(dir, "index", "*")))(t)
	require.Len(t, files, 1)
	info := require.Value(os.Stat(files[0]))(t)
	assert.Equal(t, info.Size(), 40+100*4+400*20, "bytes of the index file")
}

// RocketMQ's queues are trusted, so a lost unit costs its message. That must not happen in silence.
func TestOpen_ForeignDirectory_LostUnitsAreLogged(t *testing.T) {
	t.Parallel()
	s, dir := filledStore(t, 1000)
	mustClose(t, s)
	asForeign(t, dir, false, 1<<60, 1<<60)
	for _, first := range []int{200, 300, 400} {
		remove(t, dir, fmt.Sprintf("consumequeue/T/0/%020d", first*store.UnitSize))
	}
	var log strings.Builder
	opts := options(dir)
	logger := logrus.New()
	logger.SetOutput(&log)
	opts.Log = logger
	mustClose(t, mustOpen(t, opts))
	assert.Contains(t, log.String(), "lacks entries, and consumers skip these offsets\" from=200", "the log")
}
