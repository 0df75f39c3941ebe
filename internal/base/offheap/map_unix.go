//go:build unix

package offheap

import "golang.org/x/sys/unix"

// Map returns lazily allocated zero pages outside the Go heap, or nil on failure.
func Map(size int) []byte {
	b, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return nil
	}
	return b
}

// Unmap frees the result of Map.
func Unmap(b []byte) {
	// A failure only leaks memory.
	_ = unix.Munmap(b)
}
