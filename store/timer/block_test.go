package timer

import (
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func blockOf(second int64, entries ...Entry) []byte {
	l := new(openBlock).list(0, len(entries))
	for i, e := range entries {
		l.set(i, e, second)
	}
	b := make([]byte, l.blockSize())
	putBlock(b, second, 1000, l)
	return b
}

// FuzzBlock reads anything as a block.
func FuzzBlock(f *testing.F) {
	b := blockOf(5, Entry{Topic: 9}, Entry{Due: 5_001, LogOffset: 1 << 40, Size: 77, Flags: Cancel}, Entry{})
	f.Add(b, int64(5))
	f.Add(b[:20], int64(5))
	f.Add(b[:len(b)-1], int64(5))
	f.Add(b, int64(6))
	f.Fuzz(func(t *testing.T, b []byte, second int64) {
		l, prev, err := readBlock(b, second)
		if err != nil {
			require.ErrorIs(t, err, ErrDamaged)
			return
		}
		require.True(t, l.len() != 0 && len(l.entries)%entrySize == 0, "%d bytes of entries", len(l.entries))
		again := make([]byte, l.blockSize())
		putBlock(again, second, prev, l)
		if len(l.topics) == 0 {
			again = again[:blockHeader+len(l.entries)]
		}
		require.Equal(t, string(again), string(b[:len(again)]), "%x is written as %x", b[:len(again)], again)
	})
}

func TestEntry_ComesBack(t *testing.T) {
	t.Parallel()
	entries := []Entry{
		{Due: 5_000_000, LogOffset: 1<<62 + 3, Size: 1<<31 - 1, Flags: Cancel | CancelRef},
		{Due: 5_001_000, Topic: 1<<16 - 1}, {Due: 4_967_232, Size: 1, Topic: 1}, {Due: 5_032_767},
	}
	l, _, err := readBlock(blockOf(5000, entries...), 5000)
	require.NoError(t, err)
	for _, e := range entries {
		assert.Equal(t, l.pop(5000), e)
	}
}

func TestBlock_WithoutAValidTrailerOnlyTheTopicsAreUnknown(t *testing.T) {
	t.Parallel()
	e := Entry{Due: 5_001, LogOffset: 7, Size: 77, Topic: 9}
	b := blockOf(5, e)
	older := b[:blockHeader+entrySize]
	corrupt := slices.Clone(b)
	corrupt[len(older)] ^= 1
	e.Topic = 0
	for name, b := range map[string][]byte{
		"an earlier release's last block": older, "one before another block": slices.Concat(older, b), "a corrupt trailer": corrupt,
	} {
		l, _, err := readBlock(b, 5)
		require.NoError(t, err, name)
		assert.Equal(t, l.pop(5), e, name)
	}
}
