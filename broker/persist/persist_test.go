package persist_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

type table struct {
	Offsets map[string]int64 `json:"offsets"`
}

func TestLoad_FallsBackToTheFileBefore(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "config", "x.json")
	var got table
	require.ErrorIs(t, persist.Load(path, &got), fs.ErrNotExist, "Load of nothing")
	for _, n := range []int64{1, 2} {
		require.NoError(t, persist.Save(path, table{map[string]int64{"a": n}}))
	}
	require.NoError(t, persist.Load(path, &got))
	require.Equal(t, got.Offsets["a"], 2)
	// What a power cut leaves of a file that was not synced.
	require.NoError(t, os.WriteFile(path, bytes.Repeat([]byte{0}, 40), 0o600))
	got = table{}
	require.NoError(t, persist.Load(path, &got))
	require.Equal(t, got.Offsets["a"], 1)
}

func TestLoad_ReadsUnquotedKeys(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "x.json")
	require.NoError(t, os.WriteFile(path, []byte("{\n\t\"offsets\":{1:5}\n}"), 0o600))
	var got table
	require.NoError(t, persist.Load(path, &got))
	require.Equal(t, got.Offsets["1"], 5)
}

// A damaged file must never take the place of a good backup, nor lend parts of itself.
func TestLoad_DamageDoesNotReachTheBackup(t *testing.T) {
	t.Parallel()
	for name, damaged := range map[string]string{
		"empty": "", "zeros": "\x00\x00\x00", "torn": `{"offsets":{"a":9,"b":9,`, "of another shape": `{"offsets":{"a":9,"b":"x"}}`, "garbage": "#",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(t.TempDir(), "x.json")
			for _, n := range []int64{1, 2} {
				require.NoError(t, persist.Save(path, table{map[string]int64{"a": n}}))
			}
			require.NoError(t, os.WriteFile(path, []byte(damaged), 0o600))
			var got table
			require.NoError(t, persist.Load(path, &got))
			require.DeepEqual(t, got.Offsets, map[string]int64{"a": 1})
			require.NoError(t, persist.Save(path, table{map[string]int64{"a": 3}}))
			for file, want := range map[string]int64{path: 3, path + ".bak": 1} {
				var got table
				require.NoError(t, persist.Load(file, &got))
				assert.Equal(t, got.Offsets["a"], want, file)
			}
			assert.Equal(t, string(require.Value(os.ReadFile(path+".damaged"))(t)), damaged, "the damaged file was not put aside")
		})
	}
}

func TestLoad_NothingReadable(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "x.json")
	for _, file := range []string{path, path + ".bak"} {
		require.NoError(t, os.WriteFile(file, []byte("{"), 0o600))
	}
	got := table{map[string]int64{"mine": 1}}
	if err := persist.Load(path, &got); err == nil || errors.Is(err, fs.ErrNotExist) || got.Offsets["mine"] != 1 {
		t.Errorf("Load = %v, %v, want an error and nothing changed", got, err)
	}
}

func TestIn_KeepsWholeFilesInATree(t *testing.T) {
	t.Parallel()
	tree := region.NewMemory()
	var noticed []string
	notice := func(name string, why error) { noticed = append(noticed, fmt.Sprint(name, ": ", why)) }
	dir := persist.In(tree, "config", notice)
	var got table
	require.ErrorIs(t, dir.Load("x.json", &got), fs.ErrNotExist, "Load of nothing")
	for _, n := range []int64{1, 2} {
		require.NoError(t, dir.Save("x.json", table{map[string]int64{"a": n}}))
	}
	require.NoError(t, persist.In(tree.Crash(), "config", notice).Load("x.json", &got), "after a power cut")
	require.Equal(t, got.Offsets["a"], 2, "after a power cut")
	require.NoError(t, tree.WriteFile("config/x.json", []byte("\x00\x00")))
	require.NoError(t, dir.Load("x.json", &got))
	require.Equal(t, got.Offsets["a"], 1)
	assert.NoError(t, dir.Restore("x.json"))
	assert.Contains(t, string(require.Value(tree.ReadFile("config/x.json"))(t)), "1")
	assert.Equal(t, string(require.Value(tree.ReadFile("config/x.json.damaged"))(t)), "\x00\x00", "put aside")
	require.Equal(t, len(noticed), 1, "noticed")
	assert.Contains(t, noticed[0], "x.json: persist: config/x.json", "noticed")
}

func TestAt_NoticesWhatIsReadInstead(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	noticed := 0
	dir := persist.At(path, func(string, error) { noticed++ })
	var got table
	load := func(want int) {
		t.Helper()
		require.NoError(t, dir.Load("x.json", &got))
		assert.Equal(t, noticed, want)
	}
	for _, n := range []int64{1, 2} {
		require.NoError(t, dir.Save("x.json", table{map[string]int64{"a": n}}))
	}
	load(0)
	require.NoError(t, os.Remove(filepath.Join(path, "x.json")))
	load(1)
	assert.NoError(t, persist.At(path).Load("x.json", &got))
	for range 2 {
		require.NoError(t, dir.Restore("x.json"))
	}
	load(1)
	require.Error(t, dir.Load("none.json", &got))
	assert.Equal(t, noticed, 1)
}
