package offheap

import (
	"runtime"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/windows"
)

// collectEvery is the number of mapped bytes after which Map starts a garbage collection. Windows counts even untouched
// pages against the machine's commit limit, and the collector, which frees the mappings, does not know their size.
const collectEvery = 512 << 20

var mappedSinceCollection atomic.Int64

// Map returns zero pages outside the Go heap, or nil on failure.
func Map(size int) []byte {
	if mappedSinceCollection.Add(int64(size)) > collectEvery {
		mappedSinceCollection.Store(0)
		runtime.GC()
	}
	address, err := windows.VirtualAlloc(0, uintptr(size), windows.MEM_RESERVE|windows.MEM_COMMIT, windows.PAGE_READWRITE)
	if err != nil {
		return nil
	}
	return At(address, size)
}

// Unmap frees the result of Map.
func Unmap(b []byte) {
	_ = windows.VirtualFree(Address(b), 0, windows.MEM_RELEASE) // a failure only leaks memory
}

// At returns the memory that Windows has mapped at an address.
func At(address uintptr, size int) []byte {
	return unsafe.Slice((*byte)(unsafe.Add(nil, address)), size)
}

// Address is the inverse of At.
func Address(b []byte) uintptr { return uintptr(unsafe.Pointer(unsafe.SliceData(b))) }
