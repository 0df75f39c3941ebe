package keytable

import (
	"encoding/binary"
	"hash/crc32"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

func FuzzState(f *testing.F) {
	state := encodeState([]runFile{{id: 1, size: 100}, {id: 2, size: 1 << 40}})
	f.Add(state[:len(state)-4])
	f.Fuzz(func(t *testing.T, body []byte) {
		_, _ = Files(body)
		files, err := decodeState(binary.LittleEndian.AppendUint32(body[:len(body):len(body)], crc32.Checksum(body, castagnoli)))
		if err != nil {
			return
		}
		again, err := decodeState(encodeState(files))
		require.True(t, err == nil && len(again) == len(files), "%v becomes %v, %v", files, again, err)
	})
}

// reseal gives the blocks and the directory of a run the right checksums, so that the parsers behind them are reached.
func reseal(b []byte, id uint64) {
	for at := 0; at+blockHeader <= len(b); {
		end := at + int(binary.LittleEndian.Uint32(b[at+4:]))
		if end < at+blockHeader || end > len(b) {
			break
		}
		binary.LittleEndian.PutUint32(b[at:], checksum(id, at, b[at+4:end]))
		at = end
	}
	if end := len(b) - trailerBytes; end >= 0 {
		if from := end - int(binary.LittleEndian.Uint32(b[end:])); from >= 0 {
			binary.LittleEndian.PutUint32(b[end+4:], checksum(id, from, b[from:end]))
		}
	}
}

func FuzzRun(f *testing.F) {
	for _, keys := range []int{1, 150} {
		m := newMemtable(0)
		for n := range keys {
			m.put(entry{key: orderKey(nil, n), value: []byte("a value"), deleted: n == 3}, slotHash(orderKey(nil, n)))
		}
		r, err := writeRun(region.NewMemory(), ".", m.from(nil))
		require.NoError(f, err)
		f.Add(r.data, orderKey(nil, 70))
	}
	f.Fuzz(func(t *testing.T, data, key []byte) {
		fs, file := region.NewMemory(), runFile{id: 7, size: len(data)}
		data = append([]byte(nil), data...)
		reseal(data, file.id)
		require.NoError(t, fs.WriteFile(file.base(), data))
		r, err := openRun(fs, ".", file)
		if err != nil {
			return
		}
		// Only a panic or a loop without end is wrong.
		_, _, _ = r.get(key, 1, true)
		_, _ = r.obsoleteShare(func(_, _ []byte) bool { return false })
		_, _ = r.check(), r.copyFilters()
		c, err := r.from(key)
		for ok := err == nil; ok; {
			ok, _ = c.next(new(entry))
		}
	})
}
