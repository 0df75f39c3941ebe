package bench

import (
	"os"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/testing/require"
)

const (
	hugePage = 2 << 20
	// Linux's advice. Other systems refuse it, and a refusal only leaves the memory colder.
	adviseHugePage, adviseCold = 14, 20
)

// warmed is the mapping of the last warmMemory.
var warmed []byte

// warmMemory touches and frees memory right before a round. In a virtual machine the first touch of a page that the
// host does not back costs up to 17 µs, more than all that any server does for a message.
//
// It takes huge pages, because the page cache wants large blocks. One small page of each stays until the next call,
// because a balloon gives whole free blocks back to the host within seconds.
func warmMemory(t *testing.T) { warmMiB(t, sized(768, 256)) }

// warmMiB is warmMemory for a round that writes more. Three quarters of the memory become large blocks.
func warmMiB(t *testing.T, mib int) {
	t.Helper()
	if warmed != nil {
		require.NoError(t, unix.Munmap(warmed))
	}
	size, page := envInt("WHEELMQ_BENCH_WARM_MIB", mib)<<20, os.Getpagesize()
	b, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	warmed = b
	require.NoError(t, err)
	_ = unix.Madvise(b, adviseHugePage)
	for at := 0; at < len(b); at += page {
		b[at] = 1
	}
	for block := range slices.Chunk(b, hugePage) {
		_ = unix.Madvise(block[page:], adviseCold) // splits the huge page
		require.NoError(t, unix.Madvise(block[page:], unix.MADV_DONTNEED))
	}
}
