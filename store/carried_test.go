package store_test

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/disk/carried"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

const (
	hourMs = 3_600_000
	dayMs  = 24 * hourMs
)

// archive is a store without goroutines whose log is kept for an hour, and the records of its topic "audit".
type archive struct {
	*testing.T
	opts  store.Options
	clock *clock.Virtual
	fs    region.FS
	s     *store.Store
	said  *test.Hook
	puts  []store.PutResult
}

func newArchive(t *testing.T, fs region.FS) *archive {
	a := &archive{T: t, opts: options(""), clock: clock.NewVirtual(1_700_000_000_000), fs: fs}
	a.opts.FS, a.opts.Clock, a.opts.Retention = fs, a.clock, store.DefaultRetention()
	a.opts.Retention.ReservedMs, a.opts.Retention.MaxRatio = hourMs, -1
	a.opts.Log, a.said = test.NewNullLogger()
	a.s = openIdle(a, a.opts)
	t.Cleanup(func() { require.NoError(a, a.s.Close()) })
	require.NoError(a, a.s.SetReserve("audit", 90*dayMs))
	return a
}

func (a *archive) reopen(meanwhile func()) {
	a.Helper()
	require.NoError(a, a.s.Close())
	meanwhile()
	a.s = openIdle(a, a.opts)
}

func (a *archive) put(topic string, n int) store.PutResult {
	a.Helper()
	rec := record(n)
	rec.Topic = topic
	rec.Properties = message.PropertyAppend(rec.Properties, message.PropertyKeys, fmt.Sprintf("all k%d", n))
	return putOK(a, a.s, rec)
}

// days stores some records of the audit topic and a log file of others each day, and runs retention.
func (a *archive) days(days, each int) {
	a.Helper()
	for range days {
		for i := range 300 {
			a.put("firehose", i)
			if i < each {
				a.puts = append(a.puts, a.put("audit", len(a.puts)))
			}
		}
		a.pass(dayMs)
	}
}

func (a *archive) pass(ms int64) {
	a.Helper()
	a.clock.Set(a.clock.NowMillis() + ms)
	_, err := a.s.ExpireTopics()
	require.NoError(a, errors.Join(err, a.s.FlushStep()))
	a.s.IndexStep()
	a.s.CleanStep()
}

// holds wants the audit topic to have its records from one on, by queue, log offset, key and time, and no earlier ones.
func (a *archive) holds(first int) {
	a.Helper()
	a.s.IndexStep()
	for n, put := range a.puts {
		q := a.s.Queue([]byte("audit"), int32(n%2))
		u, listed := q.Unit(put.QueueOffset)
		byKey := found(a.s, store.KeyQuery{Topic: "audit", Key: fmt.Sprint("k", n)})
		if kept := n >= first; listed != kept || (len(byKey) == 1) != kept || a.s.Hidden([]byte("audit"), put.CommitLogOffset) == kept {
			a.Fatalf("record %d: listed %v, by key %v; the first is %d", n, listed, byKey, first)
		}
		if !listed {
			continue
		}
		v, slice, err := a.s.ReadMessage(q, put.QueueOffset, u)
		require.True(a, err == nil && string(v.Body) == string(record(n).Body), "record %d: %.20q, %v", n, v.Body, err)
		slice.Release()
		require.NoError(a, a.s.With(put.CommitLogOffset, 0, &v, func() {}))
		stamp, _ := a.s.StoreTimestamp(q, a.s.OffsetByTime(q, put.StoreTimestamp, false))
		require.Equal(a, stamp, put.StoreTimestamp, "record %d", n)
	}
	all := found(a.s, store.KeyQuery{Topic: "audit", Key: "all"})
	require.Equal(a, len(all), min(64, len(a.puts)-first), "the common key finds this many records of %d", len(a.puts)-first)
}

func (a *archive) scrub() []store.Damage {
	a.Helper()
	for c, done := a.s.NewScrub(0), false; !done; {
		var err error
		if done, err = c.Step(4096); !errors.Is(err, store.ErrRepairing) {
			require.NoError(a, err)
		}
	}
	return a.s.Damages().List
}

func (a *archive) carriedNames() (names []string) {
	entries := require.Value(a.fs.List(carried.Dir))(a)
	return lists.Map(entries, func(e region.Entry) string { return carried.Dir + "/" + e.Name })
}

// flip damages the byte of the first carried file at a place.
func (a *archive) flip(place func(b []byte) int) {
	name := a.carriedNames()[0]
	b := require.Value(a.fs.ReadFile(name))(a)
	b[place(b)] ^= 1
	require.NoError(a, a.fs.WriteFile(name, b))
}

func TestCarried_LastsItsTimeInFewFiles(t *testing.T) {
	t.Parallel()
	a := newArchive(t, region.NewMemory())
	a.days(120, 10)
	a.holds(310) // the clock stands at the end of day 120
	files, bytes := a.s.Carried()
	if live := int64(890) * int64(a.puts[0].Size); files > 10 || bytes > live*3/2 || len(a.carriedNames()) != files {
		t.Errorf("%d files (%d on the disk) of %d bytes hold %d bytes of records", files, len(a.carriedNames()), bytes, live)
	}
	assert.Len(t, a.scrub(), 0, "the scrub finds")
	a.pass(90 * dayMs)
	a.holds(len(a.puts))
	assert.Len(t, a.carriedNames(), 0, "files are left")
}

func TestCarried_SurvivesTheLossOfOtherFiles(t *testing.T) {
	t.Parallel()
	for _, lost := range []string{store.ConsumeQueueDir, store.IndexDir, store.MetaFile, store.RetentionFile} {
		t.Run(lost, func(t *testing.T) {
			t.Parallel()
			a := newArchive(t, region.NewMemory())
			a.days(8, 40)
			a.reopen(func() { require.NoError(a, a.fs.Remove(lost)) })
			a.days(2, 40)
			a.holds(0)
		})
	}
}

func TestLostFiles_NameWhatIsDamaged(t *testing.T) {
	t.Parallel()
	for _, name := range []string{store.MetaFile, store.RetentionFile} {
		for _, content := range []string{"", "{", "{}", "null"} {
			a := newArchive(t, region.NewMemory())
			a.reopen(func() { require.NoError(a, a.fs.WriteFile(name, []byte(content))) })
			assert.EqualSlices(t, a.s.LostFiles(), []string{name})
		}
	}
}

func TestCarried_ManyQueuesShareTheFiles(t *testing.T) {
	fixture.Large(t)
	t.Parallel()
	const queues, rounds = 1200, 2
	a := newArchive(t, region.NewMemory())
	for range rounds {
		for id := range queues {
			rec := record(id)
			rec.Topic, rec.QueueID = "audit", int32(id)
			putOK(t, a.s, rec)
		}
		a.days(2, 0)
	}
	a.reopen(func() {})
	files, _ := a.s.Carried()
	require.True(t, files <= 20 && a.s.CarriedMessages("audit") == queues*rounds, "%d files hold %d messages", files, a.s.CarriedMessages("audit"))
	for _, q := range a.s.Queues("audit") {
		unread, _ := a.s.Walk(q, 0, math.MaxInt64, func(*message.View) error { return nil })
		require.Equal(t, unread, 0, "queue %d", q.QueueID())
	}
}

func TestCarried_AnotherServerHasDeletedLogFiles(t *testing.T) {
	t.Parallel()
	a := newArchive(t, region.NewMemory())
	a.days(4, 10)
	a.reopen(func() {})
	for i := range 900 {
		a.put([]string{"audit", "firehose"}[i/2%2], i)
	}
	first := a.s.MinCommitLogOffset()
	a.reopen(func() { require.NoError(a, a.fs.Remove(fmt.Sprintf("%s/%020d", store.CommitLogDir, first))) })
	a.days(2, 0)
	q := a.s.Queue([]byte("audit"), 0)
	read := 0
	unread, _ := a.s.Walk(q, 0, math.MaxInt64, func(*message.View) error { read++; return nil })
	if damage := a.scrub(); q.Min() != 0 || unread == 0 || read < 150 || len(damage) > 0 || a.s.Stats().Pinned != nil {
		t.Fatalf("from offset %d on, %d are read and %d are not; damage: %v", q.Min(), read, unread, damage)
	}
	a.pass(90 * dayMs)
	assert.Equal(t, q.Min(), q.Max(), "the gap keeps records from expiring")
}

func TestTopicRule_WhatWasHiddenStaysHidden(t *testing.T) {
	t.Parallel()
	a := newArchive(t, region.NewMemory())
	a.days(10, 10)
	require.NoError(a, a.s.SetReserve("audit", 5*dayMs+1))
	a.pass(0)
	require.NoError(a, a.s.SetReserve("audit", 90*dayMs))
	a.reopen(func() { require.NoError(a, a.fs.Remove(store.ConsumeQueueDir)) })
	a.holds(50)
	require.NoError(a, a.s.Hide(map[string]int64{"audit": a.s.StoredBefore("audit", a.puts[70].StoreTimestamp)}))
	a.holds(70)
	a.puts = append(a.puts, a.put("audit", 100), a.put("audit", 101))
	require.NoError(a, errors.Join(a.s.Hide(map[string]int64{"audit": a.puts[101].CommitLogOffset}), a.s.SetReserve("audit", 0)))
	a.reopen(func() {})
	a.holds(101)
	a.days(3, 0)
	assert.Equal(t, len(a.s.TopicRules()), 0, "rules that are left")
	assert.Len(t, a.carriedNames(), 0, "files that are left")
}

func TestCarried_ATopicMadeAnewBeginsEmpty(t *testing.T) {
	t.Parallel()
	a := newArchive(t, region.NewMemory())
	a.days(5, 20)
	require.NoError(a, a.s.DeleteTopic("audit"))
	a.puts = nil
	a.days(5, 4)
	a.reopen(func() { require.NoError(a, a.fs.Remove(store.ConsumeQueueDir)) })
	a.holds(0)
}

func TestCarried_DamageIsWithheldAndRepaired(t *testing.T) {
	t.Parallel()
	a := newArchive(t, region.NewMemory())
	a.days(5, 20)
	intact, err := a.s.Record(a.puts[3].CommitLogOffset, 0)
	require.NoError(a, err)
	replica := append([]byte(nil), intact.Bytes...)
	intact.Release()
	a.reopen(func() { a.flip(func(b []byte) int { return strings.Index(string(b), "body-3-") }) })
	damage := a.scrub()
	require.Len(t, damage, 1)
	require.Equal(t, damage[0].Offset, a.puts[3].CommitLogOffset)
	require.NoError(a, a.s.Repair(damage[0], func(int64) ([]byte, error) { return replica, nil }))
	a.holds(0)

	a.reopen(func() { a.flip(func([]byte) int { return carried.HeaderSize + 7 }) })
	q := a.s.Queue([]byte("audit"), 0)
	u, _ := q.Unit(0)
	_, err = a.s.Message(q, 0, u)
	require.ErrorIs(t, err, store.ErrRepairing, "a reader of a file with damaged tables gets %v, and would skip its messages", err)
	a.s.CleanStep()
	a.holds(0)
}

// smallDisk has room for 2 MiB of log and carried files.
type smallDisk struct{ region.FS }

func (d smallDisk) Space() (space region.Space, err error) {
	for _, dir := range []string{store.CommitLogDir, carried.Dir} {
		entries, failed := d.List(dir)
		for _, e := range entries {
			space.Used += e.Size
		}
		err = errors.Join(err, failed)
	}
	space.Free = max(0, 2<<20-space.Used)
	return space, err
}

func (d smallDisk) WriteFile(name string, b []byte) error {
	if space, _ := d.Space(); strings.HasPrefix(name, carried.Dir) && int64(len(b)) > space.Free {
		return region.ErrNoSpace
	}
	return d.FS.WriteFile(name, b)
}

func TestCarried_AFullDiskWinsAndSaysSo(t *testing.T) {
	t.Parallel()
	for name, forceRatio := range map[string]float64{"above the ratio": 0.85, "without room for a file": 1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := newArchive(t, smallDisk{region.NewMemory()})
			a.opts.Retention.ForceRatio = forceRatio
			a.s.SetRetention(a.opts.Retention)
			a.days(30, 200)
			taken, said := a.s.TopicRules()["audit"].Taken, int64(0)
			for _, entry := range a.said.AllEntries() {
				if entry.Data["topic"] == "audit" {
					said += entry.Data["messages"].(int64)
				}
			}
			if taken == 0 || taken > int64(len(a.puts))*2/3 || said != taken || a.s.Taken() != taken || a.s.Stats().Pinned != nil {
				t.Fatalf("the disk took %d of %d messages, and the log names %d; pinned: %v", taken, len(a.puts), said, a.s.Stats().Pinned)
			}
			a.holds(int(taken))
		})
	}
}

func TestCarried_AProbeKnowsWhenTheDiskIsNeeded(t *testing.T) {
	t.Parallel()
	a := newArchive(t, region.OS{Root: t.TempDir()})
	a.opts.Retention.ForceEnabled = false // the machine's disk may be full
	a.reopen(func() {})
	a.days(3, 20)
	a.reopen(func() {})
	at := a.puts[5].CommitLogOffset
	require.True(t, at < a.s.MinCommitLogOffset() && !a.s.InMemory(at, 0), "the record at %d counts as in memory before its file is open", at)
	a.s.LoadRecord(at)
	assert.True(t, a.s.InMemory(at, 0), "the record is not in memory after a load")
}

func TestTopicRule_AStoreWithoutAnyKeepsItsFiles(t *testing.T) {
	t.Parallel()
	a := newArchive(t, region.NewMemory())
	a.reopen(func() { require.NoError(a, a.fs.Remove(store.RetentionFile)) })
	a.days(3, 20)
	if _, err := a.fs.ReadFile(store.RetentionFile); !errors.Is(err, region.ErrNotExist) || len(a.carriedNames()) > 0 {
		t.Errorf("%s: %v; carried: %v", store.RetentionFile, err, a.carriedNames())
	}
}
