//go:build unix

package message_test

import (
	"bytes"
	"os"
	"runtime/debug"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
)

// A protected page stops a write as kill -9 does. Properties have no CRC, so recovery cannot tell that they are cut.
func TestInterruptedWrite_LeavesNoValidRecord(t *testing.T) {
	rec := message.Record{Topic: "T", Body: []byte("body"), Properties: bytes.Repeat([]byte("A\x01b\x02"), 80)}
	rec.Size = int32(message.EncodedLen(&rec))
	batch := []message.Record{rec, rec}
	encoded := make([]byte, 2*rec.Size)
	message.EncodeBatch(encoded, batch)
	for name, c := range map[string]struct {
		size  int
		write func(dst []byte)
	}{
		"Encode":      {int(rec.Size), func(dst []byte) { message.Encode(dst, &rec) }},
		"EncodeBatch": {len(encoded), func(dst []byte) { message.EncodeBatch(dst, batch) }},
		"CopyRecords": {len(encoded), func(dst []byte) { message.CopyRecords(dst, encoded) }},
	} {
		for written := 1; written < c.size; written++ {
			_, err := message.ParseVerify(interrupted(t, written, c.write))
			require.Error(t, err, "%s: the first record is valid after %d of %d bytes", name, written, c.size)
		}
		got := interrupted(t, c.size, c.write)
		assert.True(t, bytes.Equal(got[:c.size], encoded[:c.size]), "%s wrote %x", name, got[:c.size])
	}
}

// interrupted returns what write leaves in a buffer of which only the first bytes are writable.
func interrupted(t *testing.T, writable int, write func(dst []byte)) []byte {
	t.Helper()
	page := os.Getpagesize()
	b := require.Value(unix.Mmap(-1, 0, 2*page, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE))(t)
	defer func() { require.NoError(t, unix.Munmap(b)) }()
	require.NoError(t, unix.Mprotect(b[page:], unix.PROT_READ))
	func() {
		defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
		defer func() { _ = recover() }()
		write(b[page-writable:])
	}()
	return bytes.Clone(b[page-writable:])
}
