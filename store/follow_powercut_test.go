package store_test

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// atEverySync runs change on a prepared disk. It gives inspect the stores that a kill or a power cut before any of
// its syncs, or after it, would leave.
func atEverySync(t *testing.T, disk *region.Memory, change func(), inspect func(s *store.Store)) {
	rng := rand.New(rand.NewPCG(1, 2))
	crash := func() {
		for _, left := range []*region.Memory{disk.Killed(), disk.Crash(), disk.PowerCut(rng), disk.PowerCut(rng)} {
			s := follower(t, left)
			inspect(s)
			mustClose(t, s)
		}
	}
	disk.OnSync(crash)
	change()
	crash()
}

func catchUp(t *testing.T, s, master *store.Store) {
	t.Helper()
	copyLog(t, s, master, max(s.LogEnd(), master.MinCommitLogOffset()))
	require.NoError(t, s.Confirm(s.LogEnd()))
}

func TestPowerCut_OrderedCutIsCarriedOut(t *testing.T) {
	t.Parallel()
	for _, keep := range []int{0, 1, 19, 25, 69} {
		t.Run(fmt.Sprint(keep), func(t *testing.T) {
			t.Parallel()
			master, disk := masterOf(t, 70), region.NewMemory()
			s, cut := follower(t, disk), startOf(master, keep)
			catchUp(t, s, master)
			err := s.Cut(cut)
			require.True(t, errors.Is(err, store.ErrReopen) && errors.Is(s.Lead(), store.ErrReopen), err)
			mustClose(t, s)
			atEverySync(t, disk, func() { s = follower(t, disk) }, func(s *store.Store) {
				at, ok := s.Rewound()
				require.True(t, ok && at == cut && s.LogEnd() == cut, "the log ends at %d, the mark is %d (%v), want %d", s.LogEnd(), at, ok, cut)
				verify(t, s, keep)
				require.NoError(t, errors.Join(s.ClearRewound(), s.Lead()))
				fill(t, s, keep, 1)
				// Records of equal size would line up with the old ones if those were still there.
				s = follower(t, s.FS().(*region.Memory).Killed())
				verify(t, s, keep+1)
				_, ok = s.Rewound()
				require.True(t, !ok && tagged(s) == keep+1, "the mark is there: %v; the index has %d records", ok, tagged(s))
			})
		})
	}
}

func TestPowerCut_LiveCutIsDurable(t *testing.T) {
	t.Parallel()
	master, disk := masterOf(t, 70), region.NewMemory()
	s, cut, done := follower(t, disk), startOf(master, 10), false
	copyLog(t, s, master, 0)
	require.NoError(t, s.Flush())
	atEverySync(t, disk, func() {
		require.NoError(t, s.Cut(cut))
		done = true
	}, func(s *store.Store) {
		if s.LogEnd() < cut || done && s.LogEnd() > cut {
			t.Fatalf("the log ends at %d, the cut is at %d", s.LogEnd(), cut)
		}
	})
}

func TestPowerCut_FollowerResumes(t *testing.T) {
	t.Parallel()
	master := masterOf(t, 50)
	require.NoError(t, master.FlushStep())
	master.ExpireStep()
	for _, n := range []int{30, 2, 12} {
		require.NoError(t, master.DeleteTopic("T"))
		fill(t, master, 0, n)
	}
	disk := region.NewMemory()
	s := follower(t, disk)
	s.CheckSpace()
	atEverySync(t, disk, func() {
		copyLog(t, s, master, master.MinCommitLogOffset())
		for at := s.Published(); s.Published() < s.LogEnd(); at += 7000 {
			require.NoError(t, errors.Join(s.Confirm(at), s.FlushStep()))
		}
	}, func(s *store.Store) {
		catchUp(t, s, master)
		if verify(t, s, 12); startOf(s, 0) != startOf(master, 0) || s.MinCommitLogOffset() != followedFileSize {
			t.Fatalf("the log begins at %d, the queue at %d", s.MinCommitLogOffset(), startOf(s, 0))
		}
	})
}

func TestPowerCut_AdoptedOriginStays(t *testing.T) {
	t.Parallel()
	disk, origin := region.NewMemory(), store.Origin{Epoch: 7, FileSize: 3 * followedFileSize}
	s := follower(t, disk)
	s.CheckSpace()
	require.ErrorIs(t, s.Adopt(origin), store.ErrReopen)
	mustClose(t, s)
	atEverySync(t, disk, func() { follower(t, disk).CheckSpace() }, func(s *store.Store) { require.NoError(t, s.Adopt(origin)) })
}

// tagged counts the records that the index finds.
func tagged(s *store.Store) int {
	s.Tune(store.Tuning{MaxMsgsNumBatch: 1000})
	s.IndexStep()
	found := s.Query(store.KeyQuery{Topic: "T", Key: "TagA", Tags: true, MaxNum: 1000, End: math.MaxInt64})
	defer found.Release()
	return len(found.Records)
}
