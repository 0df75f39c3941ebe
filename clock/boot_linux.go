package clock

import (
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/base/kernel"
)

// bootClock returns a clock that counts from boot, suspends included, and the boot id. If the id is empty, the clock
// is only monotonic.
func bootClock(mono func() int64) (clock func() int64, id string) {
	b, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		kernel.BootClock.Note(err)
		return mono, ""
	}
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
		kernel.BootClock.Note(err)
		return mono, ""
	}
	return func() int64 {
		var now unix.Timespec
		// The first call succeeded, so this one cannot fail.
		_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &now)
		return now.Nano()
	}, strings.TrimSpace(string(b))
}
