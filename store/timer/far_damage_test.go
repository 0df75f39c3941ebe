package timer_test

import (
	"errors"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

const farDir = "timer/delay/far"

// filled returns a driver with checkpointed far messages that its log no longer holds.
func filled(t *testing.T, fs region.FS) (*driver, *[]logged) {
	t.Helper()
	log := new([]logged)
	send(rand.New(rand.NewPCG(3, 3)), log, noon, 400)
	d := startDriver(t, fs, log, 8192)
	require.NoError(t, errors.Join(d.take(), d.save()))
	d.expire()
	return d, log
}

// reopened returns the driver after a kill.
func reopened(t *testing.T, d *driver) *driver {
	t.Helper()
	again := newDriver(d.fs, d.log, d.chunk)
	again.now = d.now
	require.NoError(t, again.open(anyEnd))
	require.NoError(t, again.take())
	return again
}

// finish delivers all that is pending, whatever is damaged, and returns how many messages of the
// log never came.
func finish(t *testing.T, d *driver) (lost int64) {
	t.Helper()
	d.tolerant = true
	require.NoError(t, d.deliver(d.now+100*86_400))
	for _, l := range *d.log {
		assert.AtMost(t, d.given[l.LogOffset], 1, "deliveries of %d", l.LogOffset)
		if d.given[l.LogOffset] == 0 {
			lost++
		}
	}
	return lost
}

// breakFile changes a byte of the first file with a name in it, or removes it.
func breakFile(t *testing.T, fs region.FS, part string, at int) string {
	t.Helper()
	for _, e := range require.Value(fs.List(farDir))(t) {
		if !strings.Contains(e.Name, part) {
			continue
		}
		name := path.Join(farDir, e.Name)
		if at < 0 {
			require.NoError(t, fs.Remove(name))
			return name
		}
		r := require.Value(fs.Open(name, 0))(t)
		r.Bytes()[at] ^= 0x10
		require.NoError(t, r.Close())
		return name
	}
	t.Fatalf("there is no %s", part)
	return ""
}

func TestFar_DamageIsCountedAndTheRestDelivered(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		part    string
		at      int
		without bool // the checkpoint
		lost    bool
	}{
		"a byte of a record of a day":       {"day020836-segment", 100, false, true},
		"a byte of a header":                {"hour0500004-segment", 26, false, true},
		"a file of a segment":               {"hour0500004-segment", -1, false, true},
		"a file of a day":                   {"day020836-segment", -1, false, true},
		"a byte of a record, no checkpoint": {"hour0500004-segment", 100, true, true},
		"a byte of a run":                   {"hour0500002-run-", 100, false, true},
		"a file of a run":                   {"hour0500002-run-", -1, false, true},
		"a byte of an index":                {"hour0500002-run-%index", 9, false, false},
		"an index":                          {"hour0500002-run-%index", -1, false, false},
		"a byte of an index, no checkpoint": {"hour0500002-run-%index", 9, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			disk := region.NewMemory()
			d, _ := filled(t, disk)
			part := c.part
			if strings.Contains(part, "-run-") {
				// An hour that is sorted and checkpointed.
				require.NoError(t, errors.Join(d.deliver(noon+3600), d.save()))
				if before, isIndex := strings.CutSuffix(part, "%index"); isIndex {
					part = indexOf(t, disk, before)
				}
			}
			breakFile(t, disk, part, c.at)
			if c.without {
				require.NoError(t, disk.Remove(checkpoint))
			}
			again := reopened(t, d)
			if !c.without {
				maps.Copy(again.given, d.given)
			}
			lost := finish(t, again)
			assert.Equal(t, lost > 0, c.lost, "%d messages are lost", lost)
			s := again.tl.Stats()
			assert.True(t, s.Damaged == lost && s.Entries() == 0, "%d messages are lost: %+v", lost, s)
		})
	}
}

// indexOf is the name of the index of a run.
func indexOf(t *testing.T, fs region.FS, part string) string {
	t.Helper()
	for _, e := range require.Value(fs.List(farDir))(t) {
		if strings.Contains(e.Name, part) && strings.HasSuffix(e.Name, "-index") {
			return e.Name
		}
	}
	t.Fatalf("there is no index of %s", part)
	return ""
}

// TestFar_FullDisk fills the disk at every step of adds, splits and sorts. Work resumes when space returns.
func TestFar_FullDisk(t *testing.T) {
	t.Parallel()
	full := 0
	for seed := range uint64(12) {
		rng := rand.New(rand.NewPCG(seed, 9))
		disk := region.NewMemory()
		var log []logged
		d := startDriver(t, disk, &log, 8192)
		again := func(step func() error) {
			for {
				err := step()
				if err == nil {
					return
				}
				require.ErrorIs(t, err, region.ErrNoSpace, "seed %d", seed)
				full++
				disk.SetLimit(0)
			}
		}
		for range 12 {
			disk.SetLimit(1 + rng.Int64N(4<<20))
			send(rng, &log, d.now, rng.IntN(60))
			again(d.take)
			again(d.save)
			again(func() error { return d.deliver(d.now + []int64{4000, 40_000, 300_000}[rng.IntN(3)]) })
		}
		disk.SetLimit(0)
		again(func() error { return d.deliver(d.now + 100*86_400) })
		require.NoError(t, d.complete(nil), "seed %d", seed)
	}
	require.AtLeast(t, full, 10, "the disk was full this many times only")
}

// Entries are added to a period between the steps of its job.
func TestFar_ArrivalsGoElsewhereWhileAJobRuns(t *testing.T) {
	t.Parallel()
	disk := region.NewMemory()
	d, log := filled(t, disk)
	rng := rand.New(rand.NewPCG(5, 5))
	for d.now < noon+6*86_400 {
		d.now += 4000
		jobs := d.tl.Prepare(d.now * 1000)
		more := func() {
			for range 5 {
				send(rng, log, d.now+rng.Int64N(3*86_400), 1)
			}
			require.NoError(t, d.take())
		}
		more()
		for _, j := range jobs {
			err := j.Run()
			more()
			require.NoError(t, errors.Join(err, d.tl.Finish(j)))
		}
		require.NoError(t, d.deliver(d.now))
	}
	require.NoError(t, d.deliver(d.now+100*86_400))
	require.NoError(t, d.complete(nil))
}

// The commit log loses its tail and then grows with other records.
func TestFar_TheEndOfTheLogCuts(t *testing.T) {
	t.Parallel()
	for _, sorted := range []bool{false, true} {
		disk := region.NewMemory()
		d, log := filled(t, disk)
		if sorted {
			for now := noon; now < noon+3*86_400; now += 3600 {
				d.now = now
				require.NoError(t, d.jobs())
			}
			require.NoError(t, d.save())
		}
		left := len(*log) / 2
		end := (*log)[left].LogOffset
		*log = (*log)[:left]
		again := newDriver(disk, log, d.chunk)
		require.NoError(t, again.open(end))
		again.taken = min(again.taken, left)
		send(rand.New(rand.NewPCG(8, 8)), log, again.now+3*86_400, 300)
		require.NoError(t, errors.Join(again.take(), again.save(), again.tl.Close()))
		last := reopened(t, again)
		assert.Equal(t, finish(t, last), 0, "sorted %v: messages are lost", sorted)
		s := last.tl.Stats()
		assert.True(t, s.Damaged == 0 && s.Entries() == 0, "sorted %v: %+v", sorted, s)
	}
}

// TestFar_AJobThatIsStoppedLeavesNothingAndComesAgain stops every job once.
func TestFar_AJobThatIsStoppedLeavesNothingAndComesAgain(t *testing.T) {
	t.Parallel()
	disk := region.NewMemory()
	d, _ := filled(t, disk)
	d.now += 3600
	before := require.Value(disk.List(farDir))(t)
	jobs := d.tl.Prepare(d.now * 1000)
	require.Equal(t, len(jobs), 1, "jobs")
	jobs[0].Stop()
	require.Error(t, jobs[0].Run(), "a stopped job went on")
	require.NoError(t, d.tl.Finish(jobs[0]))
	after, err := disk.List(farDir)
	assert.True(t, err == nil && slices.Equal(before, after), "%v became %v, %v", before, after, err)
	require.NoError(t, d.deliver(d.now+100*86_400))
	require.NoError(t, d.complete(nil))
}
