//go:build unix

package pages

import (
	"os"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/base/kernel"
)

// fetchStep is the usual read-ahead of a disk. Linux ignores what one advice asks for beyond that.
const fetchStep = 128 << 10

// Resident reports whether b can be read without the disk. It uses mincore, which needs no descriptor and also sees the
// pages that this process has not touched. Linux calls all pages resident if the process may not write the file.
// Without an answer no page is resident, so a caller must not wait for true.
func Resident(b []byte) bool {
	var states [256]byte
	page := uintptr(os.Getpagesize())
	for from, to := bounds(b); from < to; {
		n := min(to-from, uintptr(len(states))*page)
		if _, _, errno := unix.Syscall(sysMincore, from, n, uintptr(unsafe.Pointer(&states[0]))); errno != 0 {
			kernel.Mincore.Note(errno)
			return false
		}
		for _, state := range states[:(n+page-1)/page] {
			if state&1 == 0 {
				return false
			}
		}
		from += n
	}
	return true
}

// Fetch starts reading exactly the pages of b. A failure is harmless: they are read when they are accessed.
func Fetch(b []byte) {
	for from, to := bounds(b); from < to; from += fetchStep {
		if _, _, errno := unix.Syscall(sysMadvise, from, min(to-from, fetchStep), unix.MADV_WILLNEED); errno != 0 {
			kernel.Madvise.Note(errno)
		}
	}
}

// bounds returns the addresses of b's first page and of its end.
func bounds(b []byte) (from, to uintptr) {
	if len(b) == 0 {
		return 0, 0
	}
	start := uintptr(unsafe.Pointer(&b[0]))
	return start - start%uintptr(os.Getpagesize()), start + uintptr(len(b))
}
