package rocksdb

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

var (
	compressions   = []byte{compressionNone, compressionSnappy, compressionLZ4, compressionLZ4HC, compressionZSTD}
	zstdEncoder, _ = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
)

func compress(compression byte, content []byte) []byte {
	size := binary.AppendUvarint(nil, uint64(len(content)))
	switch compression {
	case compressionSnappy:
		return snappy.Encode(nil, content)
	case compressionLZ4, compressionLZ4HC:
		out := make([]byte, lz4.CompressBlockBound(len(content)))
		n, _ := lz4.CompressBlock(content, out, nil)
		return append(size, out[:n]...)
	case compressionZSTD:
		return zstdEncoder.EncodeAll(content, size)
	}
	return content
}

func (e *entry) internalKey() string {
	return string(binary.LittleEndian.AppendUint64(slices.Clone(e.key), e.sequence<<8|uint64(e.kind)))
}

func appendPair(block []byte, key string, value []byte) []byte {
	block = binary.AppendUvarint(binary.AppendUvarint(append(block, 0), uint64(len(key))), uint64(len(value)))
	return append(append(block, key...), value...)
}

var noRestarts = []byte{0, 0, 0, 0}

func encodeBlock(entries []entry) (block []byte) {
	for _, e := range entries {
		block = appendPair(block, e.internalKey(), e.value)
	}
	return append(block, noRestarts...)
}

func assembleTable(blocks [][]byte, compression byte, ranges []byte) (table []byte) {
	add := func(stored []byte, compression byte) (handle []byte) {
		start := len(table)
		table = append(append(table, stored...), compression)
		table = binary.LittleEndian.AppendUint32(table, maskedCRC(table[start:]))
		return binary.AppendUvarint(binary.AppendUvarint(nil, uint64(start)), uint64(len(stored)))
	}
	var index []byte
	for _, block := range blocks {
		index = append(append(index, 0, 0), add(block, compression)...)
	}
	meta := append(appendPair(nil, rangesBlock, add(ranges, compressionNone)), noRestarts...)
	footer := slices.Concat([]byte{checksumCRC32C}, add(meta, compressionNone), add(append(index, noRestarts...), compressionNone))
	footer = append(footer, make([]byte, footerSize-12-len(footer))...)
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint32(append(table, footer...), 5), tableMagic)
}

// model writes random changes of one column family, and knows their result.
type model struct {
	*rand.Rand
	sequence uint64
	live     map[string]string
}

func (m *model) change() entry {
	m.sequence++
	at := m.IntN(60)
	e := entry{key: fmt.Appendf(nil, "%02d", at), sequence: m.sequence, kind: kindPut}
	switch m.IntN(10) {
	case 0:
		e.kind, e.value = kindRangeDelete, fmt.Appendf(nil, "%02d", at+1+m.IntN(15))
		maps.DeleteFunc(m.live, func(key, _ string) bool { return key >= string(e.key) && key < string(e.value) })
	case 1, 2:
		e.kind = []byte{kindDelete, kindSingleDelete}[at%2]
		delete(m.live, string(e.key))
	default:
		e.value = fmt.Append(nil, "value ", m.sequence)
		m.live[string(e.key)] = string(e.value)
	}
	return e
}

// table returns a table of new changes, and its description in a manifest.
func (m *model) table(number byte) (table, edit []byte) {
	var points, ranges, bounds []entry
	for range 1 + m.IntN(20) {
		e := m.change()
		bounds = append(bounds, e)
		if e.kind == kindRangeDelete {
			ranges = append(ranges, e)
			bounds = append(bounds, entry{key: e.value, sequence: afterTables - 1, kind: kindRangeDelete})
		} else {
			points = append(points, e)
		}
	}
	order := func(a, b entry) int { return compareEntries(&a, &b) }
	slices.SortFunc(points, order)
	slices.SortFunc(bounds, order)
	compression := compressions[m.IntN(len(compressions))]
	var blocks [][]byte
	for some := range slices.Chunk(points, 3) {
		blocks = append(blocks, compress(compression, encodeBlock(some)))
	}
	edit = appendText([]byte{tagNewFile, 0, number, 0}, bounds[0].internalKey())
	edit = append(appendText(edit, bounds[len(bounds)-1].internalKey()), 0, 0, endOfFileFields)
	return assembleTable(blocks, compression, encodeBlock(ranges)), edit
}

func TestEachFindsTheNewestOfTablesAndLogs(t *testing.T) {
	const family = 3
	inFamily := append(binary.AppendUvarint(nil, tagColumnFamily), family)
	kinds := map[byte]byte{kindDelete: 4, kindPut: 5, kindSingleDelete: 8, kindRangeDelete: 14}
	for seed := range uint64(300) {
		m := model{Rand: rand.New(rand.NewPCG(seed, 0)), live: map[string]string{}}
		files := map[string][]byte{currentFile: []byte("MANIFEST-000099\n")}
		manifest := encodeLog(appendText(binary.AppendUvarint(slices.Clone(inFamily), tagAddColumnFamily), "timer"))
		for number := range m.IntN(6) {
			table, edit := m.table(byte(number))
			files[fileName(uint64(number), tableSuffix)] = table
			manifest = append(manifest, encodeLog(slices.Concat(inFamily, edit))...)
		}
		// A flush that a kill has interrupted does not count.
		interrupted := append(binary.AppendUvarint(slices.Clone(inFamily), tagAtomicGroup), 1, tagLogNumber, 90)
		files["MANIFEST-000099"] = append(manifest, encodeLog(interrupted)...)
		batch := encodeBatch(map[string]string{"10": "of the default family"})
		for range m.IntN(15) {
			e := m.change()
			batch = appendText(append(batch, kinds[e.kind], family), string(e.key))
			if e.value != nil {
				batch = appendText(batch, string(e.value))
			}
		}
		files["000050.log"] = encodeLog(batch)
		tree := region.NewMemory()
		for name, content := range files {
			require.NoError(t, tree.WriteFile("db/"+name, content))
		}
		var keys []string
		err := Each(tree, "db", "timer", func(key, value []byte) error {
			keys = append(keys, string(key))
			assert.Equal(t, string(value), m.live[string(key)], "seed %d: %s", seed, key)
			return nil
		})
		want := slices.Sorted(maps.Keys(m.live))
		require.True(t, err == nil && slices.Equal(keys, want), "seed %d: got %q, %v, want %q", seed, keys, err, want)
	}
}
