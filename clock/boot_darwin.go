package clock

import "golang.org/x/sys/unix"

// On macOS, Go's monotonic clock is mach_absolute_time, which stops during sleep. CLOCK_MONOTONIC_RAW is
// mach_continuous_time, which runs at the same rate and includes sleep. CLOCK_MONOTONIC would also follow NTP.
const sinceBoot = unix.CLOCK_MONOTONIC_RAW

func readBootID() (string, error) { return unix.Sysctl("kern.bootsessionuuid") }
