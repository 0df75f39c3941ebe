package memory

import "golang.org/x/sys/unix"

// machineBytes returns the machine's memory, or 0 if it is unknown.
func machineBytes() int64 {
	n, err := unix.SysctlUint64("hw.memsize")
	if err != nil {
		return 0
	}
	return int64(n)
}

func cgroupBytes() int64 { return 0 }
