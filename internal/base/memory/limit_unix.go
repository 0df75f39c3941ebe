//go:build unix

package memory

import (
	"math"

	"golang.org/x/sys/unix"
)

// Detect returns the limit of what the process allocates: Resident, or a lower resource limit.
func Detect() Limit {
	data := Limit{resourceLimit(unix.RLIMIT_DATA), "RLIMIT_DATA"}
	addresses := Limit{resourceLimit(unix.RLIMIT_AS), "RLIMIT_AS"}
	return Resident().lower(data).lower(addresses)
}

func resourceLimit(resource int) int64 {
	var limit unix.Rlimit
	if err := unix.Getrlimit(resource, &limit); err != nil || limit.Cur >= math.MaxInt64 {
		return 0
	}
	return int64(limit.Cur)
}
