package timer_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
	"github.com/wheelmq/wheelmq/store/timer"
)

// The entries lie in a day's segment, then in its run, and at last in an hour's run that is sorted by millisecond.
func TestBrowser_PicksAndEachStoredFindTheEntriesInEveryKindOfFile(t *testing.T) {
	const start, second = 1_800_000_000, 1_800_000_000 + 5*86_400
	must := func(err error) {
		t.Helper()
		require.NoError(t, err)
	}
	rng := rand.New(rand.NewPCG(1, 2))
	var log []logged
	for n := range int64(70_000) {
		l := logged{slot: second + n/69_000*(n%3), record: make([]byte, 1+rng.IntN(40))}
		for i := range l.record {
			l.record[i] = "WF"[i%2] // the magic number of a record
		}
		l.Entry = timer.Entry{Due: l.slot*1000 + 1 + rng.Int64N(1000), LogOffset: 100 * n, Size: int32(len(l.record))}
		log = append(log, l)
	}
	d := newDriver(region.NewMemory(), &log, 1<<20)
	d.now = start
	must(d.open(0))
	defer d.tl.Close()
	must(d.take())
	for _, now := range []int64{start, second - 10*3600, second - 10} {
		must(d.deliver(now))
		must(d.save())
		for _, n := range append(rng.Perm(69_000)[:50], 0, 68_999) {
			absent := log[n].Entry
			absent.LogOffset++
			b := d.tl.Browse(second, second+1)
			whole := b.Pick([]timer.Entry{absent, log[n].Entry})
			var got []timer.Entry
			for _, item, more := b.Next(); more; _, item, more = b.Next() {
				got = append(got, item.Entry)
			}
			must(b.Err())
			b.Close()
			if whole || !slices.Equal(got, []timer.Entry{log[n].Entry}) {
				t.Fatalf("at %d s: whole %t, %d entries for %+v", now-start, whole, len(got), log[n].Entry)
			}
		}
		for _, inOrder := range []bool{false, true} {
			var got []int64
			b := d.tl.BrowseFar(0)
			must(b.EachStored(6_899_850, 6_900_250, inOrder, func(_ int64, item *timer.Item) error {
				got = append(got, item.LogOffset)
				return nil
			}))
			b.Close()
			slices.Sort(got)
			require.EqualSlices(t, got, []int64{6_899_900, 6_900_000, 6_900_100, 6_900_200}, "at %d s, in order %t", now-start, inOrder)
		}
	}
}
