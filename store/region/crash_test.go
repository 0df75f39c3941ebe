package region_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

func mapped(t *testing.T, fs region.FS, name string, size int) region.Region {
	t.Helper()
	return require.Value(fs.Open(name, size))(t)
}

func TestMemory_Crash_KeepsOnlyWhatWasSynced(t *testing.T) {
	t.Parallel()
	m := region.NewMemory()
	r := mapped(t, m, "dir/file", 8)
	copy(r.Bytes(), "abcdefgh")
	require.NoError(t, r.Sync(2, 4))
	entries, _ := m.Crash().List("dir")
	assert.Len(t, entries, 0, "a name that was not synced survived")
	require.NoError(t, m.SyncDir("dir"))
	left := mapped(t, m.Crash(), "dir/file", 0)
	assert.Equal(t, string(left.Bytes()), "\x00\x00cd\x00\x00\x00\x00", "survived")
}

// TestMemory_PowerCut_LeavesEveryMixture cuts often and requires to see each outcome that a
// disk may leave, and none that it may not.
func TestMemory_PowerCut_LeavesEveryMixture(t *testing.T) {
	t.Parallel()
	const page = 4096
	m := region.NewMemory()
	r := mapped(t, m, "dir/file", 2*page)
	require.NoError(t, errors.Join(r.Sync(0, 2*page), m.SyncDir("dir"), m.WriteFile("small", []byte("old"))))
	copy(r.Bytes(), bytes.Repeat([]byte{1}, 2*page))
	mapped(t, m, "dir/new", page)
	require.NoError(t, m.Remove("small"))
	seen := make(map[string]bool)
	for seed := range uint64(300) {
		clone := m.PowerCut(rand.New(rand.NewPCG(seed, 0)))
		b := mapped(t, clone, "dir/file", 0).Bytes()
		for i, name := range []string{"first", "second"} {
			switch n := bytes.Count(b[i*page:(i+1)*page], []byte{1}); {
			case n == 0:
				seen[name+" lost"] = true
			case n == page:
				seen[name+" kept"] = true
			case n%512 == 0:
				seen["torn"] = true
			default:
				t.Fatalf("%d bytes of a page were kept", n)
			}
		}
		if b[0] != b[page] {
			seen["apart"] = true
		}
		if _, err := clone.ReadFile("small"); err != nil {
			seen["removed"] = true
		} else {
			seen["not removed"] = true
		}
		seen["new of no size"] = seen["new of no size"] || sizeOf(t, clone, "new") == 0
		seen["new of full size"] = seen["new of full size"] || sizeOf(t, clone, "new") == page
		seen["no new"] = seen["no new"] || sizeOf(t, clone, "new") < 0
	}
	for _, want := range []string{
		"first lost", "first kept", "second lost", "second kept", "torn", "apart", "removed", "not removed",
		"new of no size", "new of full size", "no new",
	} {
		assert.True(t, seen[want], "never seen: %s", want)
	}
}

// sizeOf is the size of a file in dir, -1 when there is none.
func sizeOf(t *testing.T, fs region.FS, name string) int64 {
	t.Helper()
	entries := require.Value(fs.List("dir"))(t)
	for _, e := range entries {
		if e.Name == name {
			return e.Size
		}
	}
	return -1
}

// TestMemory_WriteFile_IsOldOrNew cuts at each of its sync points.
func TestMemory_WriteFile_IsOldOrNew(t *testing.T) {
	t.Parallel()
	m := region.NewMemory()
	content := func(n byte) []byte { return bytes.Repeat([]byte{n}, 3000) }
	require.NoError(t, m.WriteFile("dir/small", content(1)))
	seed, points := uint64(0), 0
	seen := make(map[byte]bool)
	m.OnSync(func() {
		points++
		for range 50 {
			seed++
			b, err := m.PowerCut(rand.New(rand.NewPCG(seed, 0))).ReadFile("dir/small")
			if err != nil || !bytes.Equal(b, content(1)) && !bytes.Equal(b, content(2)) {
				t.Fatalf("%d bytes, %v", len(b), err)
			}
			seen[b[0]] = true
		}
	})
	require.NoError(t, m.WriteFile("dir/small", content(2)))
	assert.True(t, points == 2 && seen[1] && seen[2], "%d sync points, outcomes %v", points, seen)
	assert.EqualSlices(t, require.Value(m.Crash().ReadFile("dir/small"))(t), content(2), "after it")
}
