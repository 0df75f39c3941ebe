// Package offheap keeps large, long-lived arrays outside the Go heap, which would grow by twice their size.
package offheap

import (
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// large is the size from which an array is worth a mapping of its own, bytes.
const large = 256 << 10

// Array holds values without pointers. Items is valid as long as the Array is reachable.
type Array[T any] struct{ Items []T }

// New returns n zero values.
func New[T any](n int) *Array[T] {
	var item T
	if size := n * int(unsafe.Sizeof(item)); size >= large {
		if b, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE); err == nil {
			a := &Array[T]{Items: unsafe.Slice((*T)(unsafe.Pointer(&b[0])), n)}
			runtime.AddCleanup(a, func(b []byte) { _ = unix.Munmap(b) }, b) // a failure only leaks memory
			return a
		}
	}
	return &Array[T]{Items: make([]T, n)}
}
