package rocksdb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

// recorded holds directories that RocketMQ 5.5.0 left after a stop and after a kill.
const recorded = "../../../auth/users/testdata"

// sample copies one of them to "db".
func sample(t *testing.T, state string) region.FS {
	tree := region.OS{Root: t.TempDir()}
	require.NoError(t, os.CopyFS(filepath.Join(tree.Root, "db"), os.DirFS(filepath.Join(recorded, state, "config/users"))))
	return tree
}

func mustRead(t *testing.T, tree region.FS) map[string]string {
	t.Helper()
	return require.Value(Read(tree, "db", ""))(t)
}

// The RocksDB of RocketMQ 5.5.0 wrote these tables, with blocks of 128 KiB.
func TestRead_ZlibAndBZip2(t *testing.T) {
	want := make(map[string]string)
	for i := range 300 {
		want[fmt.Sprint("key", i)] = strings.Repeat(fmt.Sprint(i, ","), 200)
	}
	for _, name := range []string{"zlib", "bzip2"} {
		got, err := Read(region.OS{Root: "testdata"}, name, "")
		assert.True(t, maps.Equal(got, want), "%s: %d keys, %v", name, len(got), err)
	}
	for size := range byte(4) {
		_, err := new(block).decompress(compressionZlib, append([]byte{size}, "\x4b\x4c\x02\x00"...))
		assert.Equal(t, err == nil, size == 2, "two bytes in a block that declares %d", size)
	}
}

func TestWriteAndReadAroundBlockEnds(t *testing.T) {
	tree := region.NewMemory()
	for blocks := range 4 {
		for short := range 50 {
			want := map[string]string{"k": strings.Repeat("v", max(0, blocks*logBlockSize-short))}
			if err := Write(tree, "db", want); err != nil || !maps.Equal(mustRead(t, tree), want) {
				t.Fatalf("%d bytes do not read back: %v", len(want["k"]), err)
			}
		}
	}
	files, _ := tree.List("db")
	assert.Len(t, files, 3, "old files remain")
}

// stopping fails every change after the first few.
type stopping struct {
	region.FS
	left int
}

func (s *stopping) step(do func() error) error {
	if s.left--; s.left < 0 {
		return errors.New("stopped")
	}
	return do()
}

func (s *stopping) Remove(name string) error {
	return s.step(func() error { return s.FS.Remove(name) })
}
func (s *stopping) WriteFile(name string, data []byte) error {
	return s.step(func() error { return s.FS.WriteFile(name, data) })
}

func TestInterruptedWrites(t *testing.T) {
	want := map[string]string{"rocketmq": "changed", "new": "user"}
	for steps := range 7 {
		for _, tree := range []region.FS{region.NewMemory(), sample(t, "clean"), sample(t, "killed")} {
			before := mustRead(t, tree)
			both := maps.Clone(before)
			maps.Copy(both, want)
			for range 3 {
				err := Write(&stopping{tree, steps}, "db", want)
				if got := mustRead(t, tree); !maps.Equal(got, want) && (err == nil || !maps.Equal(got, before) && !maps.Equal(got, both)) {
					t.Errorf("after %d steps (%v): %v", steps, err, got)
				}
			}
		}
	}
}

func TestDamageIsAnError(t *testing.T) {
	written := region.NewMemory()
	require.NoError(t, Write(written, "db", map[string]string{"user": "password"}))
	clean := sample(t, "clean")
	for name, tree := range map[string]region.FS{
		"db/000009.sst": clean, "db/MANIFEST-000005": clean, "db/CURRENT": clean, "db/000001.log": written,
	} {
		sound, _ := tree.ReadFile(name)
		flipped := bytes.Clone(sound)
		flipped[12] ^= 1
		for _, content := range [][]byte{flipped, sound[:10], {}, nil} {
			if _ = tree.Remove(name); content != nil {
				_ = tree.WriteFile(name, content)
			}
			_, err := Read(tree, "db", "")
			assert.Error(t, err, "%s with %d bytes: no error", name, len(content))
		}
		_ = tree.WriteFile(name, sound)
		mustRead(t, tree)
	}
	assert.ErrorIs(t, Each(written, "db", "", func(_, _ []byte) error { return os.ErrClosed }), os.ErrClosed)
	unfinished := encodeLog(make([]byte, logBlockSize))[:logBlockSize]
	assert.ErrorIs(t, eachRecord(inMemory(unfinished), true, nil), errTruncated)
}

func FuzzFiles(f *testing.F) {
	paths, _ := filepath.Glob(recorded + "/*/config/users/*")
	for _, path := range paths {
		data, _ := os.ReadFile(path)
		f.Add(data)
	}
	for _, compression := range compressions {
		content := encodeBlock([]entry{{key: []byte("key"), value: make([]byte, 99), kind: kindPut}})
		f.Add(append([]byte{compression}, compress(compression, content)...))
	}
	f.Fuzz(func(_ *testing.T, data []byte) {
		tables := [][]byte{data}
		// A block with a valid checksum reaches the decoders.
		if len(data) > 0 {
			tables = append(tables, assembleTable([][]byte{data[1:]}, data[0], data))
		}
		for _, content := range tables {
			t := &table{file: inMemory(content)}
			var m merger
			if t.readFooter(tableInfo{to: "z"}) == nil && m.add(t, t.ranges) == nil {
				_ = m.each(func(_, _ []byte) error { return nil })
			}
		}
		for _, log := range [][]byte{data, encodeLog(data)} {
			_ = eachRecord(inMemory(log), false, newMemtable(0).apply)
			_ = eachRecord(inMemory(log), true, (&manifest{tables: map[uint64]tableInfo{}}).add)
		}
	})
}

func TestRead_FollowsTheManifestAndTheLogs(t *testing.T) {
	put := encodeLog(encodeBatch(map[string]string{"k": "v"}))
	batch := func(entries string) []byte { return encodeLog(append(encodeBatch(nil), entries...)) }
	table, added := (&model{Rand: rand.New(rand.NewPCG(1, 0)), live: map[string]string{}}).table(1)
	for name, c := range map[string]struct {
		edit, log []byte
		want      string
	}{
		"a torn end":       {nil, slices.Concat(put, put[:9]), "map[k:v] <nil>"},
		"zeros at the end": {nil, slices.Concat(put, make([]byte, 20)), "map[k:v] <nil>"},
		"a gap":            {nil, slices.Concat(make([]byte, logBlockSize), put), "follows a gap"},
		"a merge":          {nil, batch("\x02\x01k"), "unsupported batch entry"},
		"a short batch":    {nil, batch("\x01\x01k"), "truncated"},
		"an obsolete log":  {[]byte{tagLogNumber, 6}, put, "map[] <nil>"},
		"a dropped family": {binary.AppendUvarint(nil, tagDropColumnFamily), put, "map[] <nil>"},
		"an unknown tag":   {[]byte{99, 0}, put, "unsupported manifest tag"},
		"an ignorable tag": {appendText(binary.AppendUvarint(nil, tagIgnorable+1), "text"), put, "map[k:v] <nil>"},
		"a compact cursor": {appendText([]byte{tagCompactCursor, 1}, "key"), put, "map[k:v] <nil>"},
		"another family":   {append(binary.AppendUvarint(nil, tagColumnFamily), 1, tagLogNumber, 6), put, "map[k:v] <nil>"},
		"a damaged length": {nil, slices.Concat(put[:5], []byte{0xff}, put[6:]), "checksum mismatch"},
	} {
		tree, manifest := region.NewMemory(), slices.Concat(encodeLog(added), encodeLog(c.edit), encodeLog([]byte{tagDeletedFile, 0, 1}))
		for file, data := range map[string][]byte{currentFile: []byte("MANIFEST-9"), "MANIFEST-9": manifest, "000001.sst": table, "000005.log": c.log} {
			require.NoError(t, tree.WriteFile("db/"+file, data))
		}
		assert.Contains(t, fmt.Sprint(Read(tree, "db", "")), c.want, name)
	}
	m := manifest{tables: map[uint64]tableInfo{}}
	require.NoError(t, m.add(append(added, tagDeletedFile, 0, 1)))
	assert.Len(t, m.ordered(), 1, "a table that has moved to another level")
}

func TestTable_CutsItsRangesAndRefusesWhatItDoesNotKnow(t *testing.T) {
	merge, deletion := encodeBlock([]entry{{kind: 2}}), encodeBlock([]entry{{key: []byte("a"), value: []byte("z")}})
	data := assembleTable([][]byte{merge}, compressionNone, deletion)
	opened := &table{file: inMemory(data)}
	require.NoError(t, opened.readFooter(tableInfo{from: "c", to: "e"}))
	assert.EqualSlices(t, opened.ranges, []deletedRange{{from: "c", to: "e"}})
	assert.ErrorContains(t, new(merger).add(opened, nil), "entry of kind 2")
	for format := range byte(7) {
		data[len(data)-12] = format
		assert.Equal(t, opened.readFooter(tableInfo{}) == nil, format == 4 || format == 5, format)
	}
}
