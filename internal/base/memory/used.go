package memory

import (
	"fmt"
	"os"
)

// Used returns the memory of the process that the kernel cannot reclaim, or 0 on a system without /proc.
func Used() int64 {
	text, _ := os.ReadFile("/proc/self/statm") // the scan then fails
	var size, resident, files int64
	if _, err := fmt.Sscan(string(text), &size, &resident, &files); err != nil {
		return 0
	}
	return (resident - files) * int64(os.Getpagesize())
}
