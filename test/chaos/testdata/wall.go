package main

import (
	"os"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

//go:linkname wallNow github.com/wheelmq/wheelmq/clock.wallNow
var wallNow func() time.Time

// init shifts this process's wall clock by the nanoseconds in the file wall-offset, which the test changes at any time.
func init() {
	f, err := os.OpenFile("wall-offset", os.O_RDWR|os.O_CREATE, 0o600)
	if err == nil {
		err = f.Truncate(8)
	}
	if err != nil {
		panic(err)
	}
	mapped, err := syscall.Mmap(int(f.Fd()), 0, 8, syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		panic(err)
	}
	offset := (*atomic.Int64)(unsafe.Pointer(&mapped[0]))
	wallNow = func() time.Time { return time.Now().Round(0).Add(time.Duration(offset.Load())) }
}
