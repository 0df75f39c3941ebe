package store

import (
	"math"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/pagecache"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store/region"
)

// coldStore returns a store with records of about 1 KiB, none of which is in memory.
func coldStore(t *testing.T, records int) (*Store, *pagecache.FS, []Unit) {
	cache, opts := pagecache.New(region.NewMemory()), quietOptions("")
	opts.FS, opts.CommitLogFileSize, opts.WireClock = cache, 8<<20, clock.NewVirtual(1)
	s := require.Value(Open(opts))(t)
	t.Cleanup(func() { assert.NoError(t, s.Close()) })
	units := make([]Unit, records)
	for i := range units {
		res, _ := s.Put(&message.Record{Topic: "T", Body: make([]byte, 900)}, nil)
		require.True(t, res.OK(), "put %d: %+v", i, res)
		units[i], _ = s.Queue([]byte("T"), 0).Unit(int64(i))
	}
	require.NoError(t, s.Flush())
	cache.Evict(CommitLogDir, math.MaxInt64)
	return s, cache, units
}

func TestAwait_AScatteredReaderReadsOnlyItsRecords(t *testing.T) {
	for name, sizeKnown := range map[string]bool{"with the size": true, "by offset": false} {
		t.Run(name, func(t *testing.T) {
			s, cache, units := coldStore(t, 4000)
			for i := 0; i < len(units); i += 200 {
				size := units[i].Size
				if !sizeKnown {
					size = 0
				}
				record := require.Value(s.Record(units[i].CommitLogOffset, size))(t)
				record.Release()
			}
			assert.AtMost(t, cache.TakeCounts().Bytes, 20*2*pageSize)
		})
	}
}

func TestAwait_AWalkingReaderGetsLargeReads(t *testing.T) {
	s, cache, units := coldStore(t, 4000)
	for _, u := range units {
		record := require.Value(s.Record(u.CommitLogOffset, u.Size))(t)
		record.Release()
	}
	counts := cache.TakeCounts()
	assert.AtMost(t, 64<<10, counts.Bytes/counts.Reads, "bytes in a read")
}

func TestDueReads_ComeFirst(t *testing.T) {
	for name, read := range map[string]func(*Store, []Unit) error{
		"a consumer": func(s *Store, units []Unit) error { s.Load(units, math.MaxInt64); return nil },
		"a scrub":    func(s *Store, _ []Unit) error { _, err := s.NewScrub(0).Step(1 << 20); return err },
		"a backup":   func(s *Store, _ []Unit) error { _, err := s.CheckLog(0, s.LogEnd()); return err },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, _, units := coldStore(t, 10)
				var done atomic.Bool
				s.DueReads().Enter()
				go func() {
					assert.NoError(t, read(s, units))
					done.Store(true)
				}()
				synctest.Wait()
				assert.False(t, done.Load(), "it read while due messages were being read")
				s.DueReads().Leave()
				synctest.Wait()
				assert.True(t, done.Load(), "it did not continue")
			})
		})
	}
}

func TestLoadDue_SparseRecordsNeedNeitherAReadEachNorTheWholeLog(t *testing.T) {
	s, cache, units := coldStore(t, 6000)
	var sparse []Unit
	for i := 0; i < len(units); i += 28 {
		sparse = append(sparse, units[i])
	}
	s.LoadDue(sparse)
	counts := cache.TakeCounts()
	assert.AtMost(t, counts.Reads, int64(len(sparse))/2)
	assert.AtMost(t, counts.Bytes, s.LogEnd()*3/4)
}
