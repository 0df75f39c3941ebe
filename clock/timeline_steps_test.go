package clock

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestWallOffsetMillis_FollowsAStepAtOnce(t *testing.T) {
	t.Parallel()
	onRig(t, func(t *testing.T, r *rig) {
		l := r.open()
		for _, c := range []struct{ step, want time.Duration }{
			{0, 0}, {2 * time.Hour, 2 * time.Hour}, {-5 * time.Hour, -3 * time.Hour}, {3 * time.Hour, 0},
			{500 * time.Millisecond, 500 * time.Millisecond},
		} {
			r.wallOff.add(c.step)
			assert.Equal(t, WallOffsetMillis(l), c.want.Milliseconds(), "the offset after a step of %v", c.step)
		}
		r.close(l)
	})
}

func TestFromWall_UndoesTheStepsSince(t *testing.T) {
	t.Parallel()
	onRig(t, func(t *testing.T, r *rig) {
		l := r.open()
		stamps := make(map[int64]int64)
		for _, step := range []time.Duration{72 * time.Hour, -2 * time.Hour, -200 * time.Hour, time.Minute, 0} {
			time.Sleep(time.Minute)
			stamps[WallMillis(l)] = l.NowMillis()
			time.Sleep(time.Minute + time.Millisecond)
			r.wallOff.add(step)
		}
		r.close(l)
		l = r.open()
		for stamp, want := range stamps {
			assert.Equal(t, FromWall(l, stamp), want, "the wall time %d", stamp)
		}
		r.close(l)
	})
}

// Earlier versions stamped records with the message clock, so their age must not grow by the offset.
func TestFromWall_OlderFile(t *testing.T) {
	t.Parallel()
	onRig(t, func(t *testing.T, r *rig) {
		const offset = 100 * time.Hour
		then := time.Now().Add(-offset)
		fixture.Write(t, r.file, fmt.Sprintf(`{"wallOffset":%d,"instant":%d}`, offset, then.UnixNano()))
		l := r.open()
		time.Sleep(time.Minute)
		old := then.Add(-time.Hour).UnixMilli()
		assert.Equal(t, FromWall(l, old), old, "an old timestamp")
		assert.Equal(t, FromWall(l, WallMillis(l)), l.NowMillis(), "a new timestamp")
		r.close(l)
	})
}

func TestTimeline_NotBeforeTrustsItsFile(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		set   time.Duration // of the wall, while the machine is down
		stamp time.Duration // the newest timestamp, from the wall time of the last save
		want  time.Duration
	}{
		"a timestamp from before a step back": {stamp: 2 * time.Hour},
		"a master whose wall is ahead":        {stamp: 30 * time.Second},
		"the seconds after the last save":     {set: -time.Hour, stamp: 30 * time.Second, want: 30 * time.Second},
		"both":                                {set: -time.Hour, stamp: 2 * time.Hour},
	} {
		onRig(t, func(t *testing.T, r *rig) {
			l := r.open()
			r.wallOff.add(5 * time.Hour)
			time.Sleep(2 * time.Second)
			r.close(l)
			time.Sleep(time.Millisecond)
			last, wall := l.NowMillis(), WallMillis(l)
			r.boot = "boot-2"
			r.wallOff.add(c.set)
			l = openTimeline(TimelineOptions{File: r.file, Log: r.logger}, r.sources())
			l.NotBefore(wall + c.stamp.Milliseconds())
			got := time.Duration(l.NowMillis()-last) * time.Millisecond
			assert.AtMost(t, (got - c.want).Abs(), time.Millisecond, "%s: the clock went %v, want %v", name, got, c.want)
		})
	}
}

func TestTimeline_AFlippedBitMovesNoDelay(t *testing.T) {
	t.Parallel()
	onRig(t, func(t *testing.T, r *rig) {
		l := r.open()
		r.wallOff.add(2 * time.Hour)
		time.Sleep(2 * time.Second)
		r.close(l)
		saved := require.Value(os.ReadFile(r.file))(t)
		for bit := range 8 * len(saved) {
			damaged := slices.Clone(saved)
			damaged[bit/8] ^= 1 << (bit % 8)
			require.NoError(t, os.WriteFile(r.file, damaged, 0o600))
			resumed := openTimeline(TimelineOptions{File: r.file, Log: r.logger}, r.sources())
			require.NoError(t, resumed.LoadError(), "reading %s", damaged)
			require.Equal(t, resumed.NowMillis(), l.NowMillis(), "the clock after reading %s", damaged)
		}
	})
}

func TestTimeline_Follow(t *testing.T) {
	const way = 5 * time.Millisecond
	for offset, behind := range map[time.Duration]time.Duration{time.Hour: way, -time.Hour: way, 0: 0} {
		onRig(t, func(t *testing.T, r *rig) {
			l := r.open()
			master := func() int64 { return time.Now().Add(offset).UnixNano() }
			check := func(when string) {
				got := time.Duration(master() - l.NowNanos())
				assert.Equal(t, got, behind, "offset %v, %s: behind the master", offset, when)
			}
			require.NoError(t, l.Follow(func() (int64, error) {
				time.Sleep(way)
				defer time.Sleep(way)
				return master(), nil
			}))
			check("at once")
			r.wallOff.add(7 * time.Minute)
			time.Sleep(time.Minute)
			check("after a step of the wall")
			r.close(l)
			r.boot = "boot-2"
			l = r.open()
			defer r.close(l)
			check("after a reboot")
			l.FollowWall()
			assert.Equal(t, l.WallOffset(), 0, "from the wall clock")
		})
	}
}
