package journal

import (
	"encoding/binary"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestResume_FindsARecordBehindAnyNumberOfZeros(t *testing.T) {
	const size, kind = 4 * len(unused), 1
	for at := 1; at+recordHead <= size; at++ {
		f := file{b: make([]byte, size), crc: seed(1)}
		f.b[at+6] = kind
		binary.BigEndian.PutUint32(f.b[at:], checksum(f.crc, at, f.b[at+4:at+recordHead]))
		require.Equal(t, f.resume(0, size), at, "resumed at")
		require.Equal(t, f.resume(at, size), size, "the resumed offset behind the only record at %d", at)
	}
}
