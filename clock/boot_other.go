//go:build !linux && !darwin

package clock

// bootClock returns Go's monotonic clock, and no boot ID. On Windows, that clock is the interrupt time, which already
// includes sleep. Without an ID, every restart is treated like a reboot.
func bootClock(mono func() int64) (clock func() int64, id string) { return mono, "" }
