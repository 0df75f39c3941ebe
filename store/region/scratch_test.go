package region_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

// TestScratch_ChangesNothing writes to everything and finds the directory as it was.
func TestScratch_ChangesNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, text := range map[string]string{"a/mapped": "abcdefgh", "a/short": "xy", "b/gone": "1", "small": "old"} {
		path := filepath.Join(dir, name)
		require.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o600)))
	}
	s := region.NewScratch(dir)
	defer func() { assert.NoError(t, s.Unmap()) }()
	open := func(name string, size int) region.Region { return mapped(t, s, name, size) }
	copy(open("a/mapped", 8).Bytes(), "AB")
	copy(open("a/short", 6).Bytes()[4:], "zz")
	copy(open("a/new", 3).Bytes(), "new")
	require.NoError(t, errors.Join(s.WriteFile("small", []byte("young")), s.Remove("b"), s.WriteFile("b/again", []byte("2"))))
	got := string(open("a/mapped", 4).Bytes()) + string(open("a/short", 0).Bytes()) + string(open("a/new", 0).Bytes())
	assert.Equal(t, got, "ABcdxy\x00\x00zznew", "read")
	assert.Equal(t, string(require.Value(s.ReadFile("small"))(t)), "young")
	_, err := s.ReadFile("b/gone")
	assert.ErrorIs(t, err, fs.ErrNotExist, "a removed file")
	for at, want := range map[string]string{"a": "mapped new short ", "b": "again ", "": "a b small "} {
		list, err := s.List(at)
		assert.NoError(t, err, "%q", at)
		assert.Equal(t, lists.Text(list, func(e region.Entry) string { return e.Name + " " }), want, "%q", at)
	}
	for name, want := range map[string]string{"a/mapped": "abcdefgh", "a/short": "xy", "b/gone": "1", "small": "old", "a/new": "", "b/again": ""} {
		b, _ := os.ReadFile(filepath.Join(dir, name))
		assert.Equal(t, string(b), want, name)
	}
}
