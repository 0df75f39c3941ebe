package store_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// TestIndex_SurvivesEveryKindOfEnd damages the index, or what belongs to it, and opens the
// store twice: it must hold exactly the keys of the log.
func TestIndex_SurvivesEveryKindOfEnd(t *testing.T) {
	t.Parallel()
	const n = 40
	for name, damage := range map[string]func(t *testing.T, dir string, names []string){
		"nothing":              func(*testing.T, string, []string) {},
		"directory deleted":    func(t *testing.T, dir string, _ []string) { remove(t, dir, "index") },
		"first file deleted":   func(t *testing.T, dir string, names []string) { remove(t, dir, names[0]) },
		"a middle one deleted": func(t *testing.T, dir string, names []string) { remove(t, dir, names[2]) },
		"last file deleted":    func(t *testing.T, dir string, names []string) { remove(t, dir, names[len(names)-1]) },
		"all but the last": func(t *testing.T, dir string, names []string) {
			for _, name := range names[:len(names)-1] {
				remove(t, dir, name)
			}
		},
		"first file empty": func(t *testing.T, dir string, names []string) { truncate(t, filepath.Join(dir, names[0]), 0) },
		"a file cut":       func(t *testing.T, dir string, names []string) { truncate(t, filepath.Join(dir, names[1]), 100) },
		"last file cut": func(t *testing.T, dir string, names []string) {
			truncate(t, filepath.Join(dir, names[len(names)-1]), 60)
		},
		"last file longer": func(t *testing.T, dir string, names []string) {
			truncate(t, filepath.Join(dir, names[len(names)-1]), 8192)
		},
		"first header lost": func(t *testing.T, dir string, names []string) {
			overwrite(t, filepath.Join(dir, names[0]), 0, make([]byte, 40))
		},
		"last header lost": func(t *testing.T, dir string, names []string) {
			overwrite(t, filepath.Join(dir, names[len(names)-1]), 16, make([]byte, 24))
		},
		"header of noise": func(t *testing.T, dir string, names []string) {
			overwrite(t, filepath.Join(dir, names[1]), 0, bytes.Repeat([]byte{0xEE}, 40))
		},
		"meta deleted":       func(t *testing.T, dir string, _ []string) { remove(t, dir, "config/wheelmqStore.json") },
		"checkpoint deleted": func(t *testing.T, dir string, _ []string) { remove(t, dir, "checkpoint") },
		"meta and checkpoint": func(t *testing.T, dir string, _ []string) {
			remove(t, dir, "config/wheelmqStore.json")
			remove(t, dir, "checkpoint")
		},
		"foreign files": func(t *testing.T, dir string, _ []string) {
			write(t, dir, "index/readme", "of the operator")
			write(t, dir, "index/99991231235959999", strings.Repeat("x", 504))
			write(t, dir, "index/00010101000000000", strings.Repeat("y", 504))
		},
	} {
		for _, clean := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, clean %v", name, clean), func(t *testing.T) {
				t.Parallel()
				opts := indexOptions(fixture.MemoryDir(t))
				s := mustOpen(t, opts)
				putKeyed(t, s, 0, n)
				verifyIndex(t, s)
				opts.Dir = endOf(t, s, opts.Dir, clean)
				damage(t, opts.Dir, indexNames(t, opts.Dir))
				s = mustOpen(t, opts)
				verifyIndex(t, s)
				putKeyed(t, s, n, 10)
				verifyIndex(t, s)
				mustClose(t, s)
				verifyIndexFiles(t, opts)
			})
		}
	}
}

// emptyLock hides the content of a store's lock file, which Windows does not let others read while it is locked.
type emptyLock struct{ fs.FS }

func (e emptyLock) Open(name string) (fs.File, error) {
	if name == "lock" {
		return fstest.MapFS{name: {}}.Open(name)
	}
	return e.FS.Open(name)
}

// endOf closes the store and returns its directory, or a copy made while it ran.
func endOf(t *testing.T, s *store.Store, dir string, clean bool) string {
	t.Helper()
	if !clean {
		copied := filepath.Join(fixture.MemoryDir(t), "copy")
		require.NoError(t, os.CopyFS(copied, emptyLock{os.DirFS(dir)}))
		dir = copied
	}
	mustClose(t, s)
	return dir
}

// indexNames are the index files below dir, oldest first.
func indexNames(t *testing.T, dir string) (names []string) {
	t.Helper()
	names = lists.Map(slices.Sorted(maps.Keys(readIndexFiles(t, filepath.Join(dir, "index")))), func(name string) string { return "index/" + name })
	require.AtLeast(t, len(names), 4, "index files are too few for the damages")
	return names
}

func truncate(t *testing.T, path string, size int64) {
	t.Helper()
	require.NoError(t, os.Truncate(path, size))
}

// The index must drop the keys of a lost log tail, because new records reuse those offsets.
func TestIndex_AheadOfTheLog_IsCut(t *testing.T) {
	t.Parallel()
	for _, keep := range []int{0, 1, 3, 17, 39} {
		t.Run(fmt.Sprint(keep), func(t *testing.T) {
			t.Parallel()
			opts := indexOptions(t.TempDir())
			s := mustOpen(t, opts)
			putKeyed(t, s, 0, keep)
			end := s.MaxCommitLogOffset()
			putKeyed(t, s, keep, 40-keep)
			mustClose(t, s)
			write(t, opts.Dir, "abort", "1")
			remove(t, opts.Dir, "checkpoint")
			log := filepath.Join(opts.Dir, "commitlog", fmt.Sprintf("%020d", 0))
			overwrite(t, log, end, make([]byte, 128<<10-end))
			s = mustOpen(t, opts)
			require.Equal(t, s.MaxCommitLogOffset(), end, "the log ends at")
			verifyIndex(t, s)
			putKeyed(t, s, 100, 20)
			assert.Len(t, found(s, store.KeyQuery{Topic: "T", Key: "k39"}), 0, "a key that is lost is found at")
			mustClose(t, s)
			verifyIndexFiles(t, opts)
		})
	}
}

// TestIndex_OfDeletedLogFiles_GoesWithThem deletes the head of the log.
func TestIndex_OfDeletedLogFiles_GoesWithThem(t *testing.T) {
	t.Parallel()
	opts := indexOptions(t.TempDir())
	s := mustOpen(t, opts)
	putKeyed(t, s, 0, 400)
	mustClose(t, s)
	before := len(indexNames(t, opts.Dir))
	remove(t, opts.Dir, "commitlog/"+fmt.Sprintf("%020d", 0))
	s = keepOpen(t, opts)
	require.NotEqual(t, s.MinCommitLogOffset(), 0, "the log has one file only")
	got := len(indexNames(t, opts.Dir))
	assert.True(t, got < before && got >= 4, "%d of %d index files are left", got, before)
	assert.Len(t, found(s, store.KeyQuery{Topic: "T", Key: "k0"}), 0, "a deleted record is found at")
	verifyIndex(t, s)
}

// TestIndex_Crash_KeepsWhatACheckpointNamed cuts the power at several moments.
func TestIndex_Crash_KeepsWhatACheckpointNamed(t *testing.T) {
	t.Parallel()
	opts := indexOptions("")
	opts.Memory = region.NewMemory()
	s := mustOpen(t, opts)
	for i := range 10 {
		putKeyed(t, s, 7*i, 7)
		verifyIndex(t, s)
		verifyIndex(t, afterCrash(t, opts))
		if i%3 == 0 {
			s = reopen(t, s, opts)
		}
	}
	mustClose(t, s)
}
