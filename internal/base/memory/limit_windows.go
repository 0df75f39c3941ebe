package memory

import (
	"unsafe"

	"golang.org/x/sys/windows"
)

// Detect returns the limit of what the process allocates. Windows has no resource limits.
func Detect() Limit { return Resident() }

var globalMemoryStatus = windows.NewLazySystemDLL("kernel32.dll").NewProc("GlobalMemoryStatusEx")

// machineBytes returns the machine's memory, or 0 if it is unknown.
func machineBytes() int64 {
	var status struct { // MEMORYSTATUSEX
		length, _ uint32
		physical  int64
		_         [6]uint64
	}
	status.length = uint32(unsafe.Sizeof(status))
	if ok, _, _ := globalMemoryStatus.Call(uintptr(unsafe.Pointer(&status))); ok == 0 {
		return 0
	}
	return status.physical
}

func cgroupBytes() int64 { return 0 }
