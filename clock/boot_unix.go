//go:build linux || darwin

package clock

import (
	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/base/kernel"
)

// bootClock returns a clock that counts from boot, suspends included, and the boot ID. If the ID is empty, the clock's
// readings are comparable only within this process.
func bootClock(mono func() int64) (clock func() int64, id string) {
	var ts unix.Timespec
	if err := unix.ClockGettime(sinceBoot, &ts); err != nil {
		kernel.BootClock.Note(err)
		return mono, ""
	}
	id, err := readBootID()
	if err != nil {
		// A sandbox may hide the ID. The clock still accounts for suspends.
		kernel.BootClock.Note(err)
	}
	return func() int64 {
		var now unix.Timespec
		// The first call succeeded, so this one cannot fail.
		_ = unix.ClockGettime(sinceBoot, &now)
		return now.Nano()
	}, id
}
