package timer_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
	"github.com/wheelmq/wheelmq/store/timer"
)

// prefaults remembers the size of the last prefault.
type prefaults struct {
	region.FS
	last int
}

type prefaultedRegion struct {
	region.Region
	fs *prefaults
}

func (p *prefaults) Open(name string, size int) (region.Region, error) {
	r, err := p.FS.Open(name, size)
	return prefaultedRegion{r, p}, err
}

func (r prefaultedRegion) Blank(from, to int) {
	r.fs.last = to - from
	r.Region.Blank(from, to)
}

func TestSegment_PrefaultFollowsGrowth(t *testing.T) {
	t.Parallel()
	const slot, size = 30 * 86_400, 480
	var log []logged
	fs := &prefaults{FS: region.NewMemory()}
	d := newDriver(fs, &log, 1<<20)
	require.NoError(t, d.open(anyEnd))
	for _, phase := range []struct{ saves, records, want int }{{10, 3, 4 << 10}, {2, 1000, 64 << 10}, {60, 3, 4 << 10}} {
		for range phase.saves {
			for range phase.records {
				e := timer.Entry{Due: slot * 1000, LogOffset: int64(len(log)) * size, Size: size}
				log = append(log, logged{Entry: e, slot: slot, record: make([]byte, size)})
			}
			require.NoError(t, d.take())
			require.NoError(t, d.save())
		}
		assert.Equal(t, fs.last, phase.want, "%d records per checkpoint: bytes are prefaulted", phase.records)
	}
	require.NoError(t, d.deliver(slot))
	require.NoError(t, d.complete(nil))
	require.NoError(t, d.tl.Close())
}
