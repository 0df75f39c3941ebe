package clock

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestTimeline_Follow(t *testing.T) {
	const way = 5 * time.Millisecond
	for offset, behind := range map[time.Duration]time.Duration{time.Hour: way, -time.Hour: way, 0: 0} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			l := r.open()
			master := func() int64 { return time.Now().Add(offset).UnixNano() }
			check := func(when string) {
				got := time.Duration(master() - l.NowNanos())
				assert.Equal(t, got, behind, "offset %v, %s: behind the master", offset, when)
			}
			if err := l.Follow(func() (int64, error) {
				time.Sleep(way)
				defer time.Sleep(way)
				return master(), nil
			}); err != nil {
				t.Fatal(err)
			}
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
