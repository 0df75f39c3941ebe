package timer_test

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/store/region"
)

// On a full disk far messages are deferred and near ones stay on time. The far ones follow when space returns, also
// after a restart.
func TestService_DefersFarMessages(t *testing.T) {
	t.Parallel()
	for _, restart := range []bool{false, true} {
		t.Run(fmt.Sprint("restart ", restart), func(t *testing.T) {
			t.Parallel()
			l := newLabIn(t)
			full := new(atomic.Bool)
			l.files = func(fs region.FS) region.FS { return fullDisk{fs, full} }
			l.open()
			l.send("T", "before", at(startMs+99*hour), key("K0"))
			l.settle()
			full.Store(true)
			for i := range 3 {
				l.send("T", fmt.Sprint(i), at(startMs+100*hour+int64(i)), key(fmt.Sprint("F", i)))
				l.send("Near", fmt.Sprint(i), delay(1000+int64(i)))
				l.send("T", "0", at(startMs+100*hour+1), cancels(fmt.Sprint("F", 1)))
			}
			for next := l.settle(); l.count("Near") < 3 && next < startMs+5000; next = l.settle() {
				l.clock.Set(next)
			}
			require.Equal(t, l.bodies("Near"), "0+1000 1+1001 2+1002 ", "while the disk is full, delivered")
			assert.Equal(t, l.service.Count(), 7, "pend, want 4 messages and 3 cancels that are not taken in")
			for range 6 {
				next := l.settle()
				require.AtMost(t, next, startMs+90*hour)
				l.clock.Set(next)
			}
			l.awaitHealth(health.Degraded, "far timer messages wait for disk space")
			if restart {
				l.reopen()
			}
			full.Store(false)
			l.runOut()
			want := fmt.Sprintf("before+%d 0+%d 2+%d ", 99*hour, 100*hour, 100*hour+2)
			if l.bodies("T") != want || l.count("Near") != 3 {
				t.Errorf("delivered %s, want %s; near: %s", l.bodies("T"), want, l.bodies("Near"))
			}
			l.close()
		})
	}
}
