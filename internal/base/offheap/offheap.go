// Package offheap keeps large, long-lived arrays outside the Go heap, which would grow by twice their size.
package offheap

import (
	"runtime"
	"unsafe"
)

// large is the size from which an array is worth a mapping of its own, bytes.
const large = 256 << 10

// Array holds values without pointers. Items is valid as long as the Array is reachable.
type Array[T any] struct{ Items []T }

// New returns n zero values.
func New[T any](n int) *Array[T] {
	var item T
	if size := n * int(unsafe.Sizeof(item)); size >= large {
		if b := Map(size); b != nil {
			a := &Array[T]{Items: unsafe.Slice((*T)(unsafe.Pointer(&b[0])), n)}
			runtime.AddCleanup(a, Unmap, b)
			return a
		}
	}
	return &Array[T]{Items: make([]T, n)}
}
