package bucket_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/bucket"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/bucketcontract"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func open(t *testing.T, root string) bucket.Bucket {
	c := config.Default()
	c.BackupTo = "file://" + root
	return require.Value(bucket.Open(bucket.SettingsOf(c)))(t)
}

func TestDirectory_KeepsTheContract(t *testing.T) {
	t.Parallel()
	bucketcontract.Run(t, open(t, t.TempDir()))
}

func TestOpen_NamesWhatIsWrong(t *testing.T) {
	t.Parallel()
	for url, cause := range map[string]string{"s3://bucket": "no client for s3://", "": "unknown scheme", "file://here": "not absolute"} {
		_, err := bucket.Open(bucket.Settings{URL: url})
		assert.ErrorContains(t, err, cause)
	}
}

// assertAway wants every call to fail for a cause, without the path and not as for a missing object.
func assertAway(t *testing.T, b bucket.Bucket, root, cause string) {
	t.Helper()
	_, get := b.Get(t.Context(), "a/b")
	_, list := b.List(t.Context(), "a/", "")
	_, dirs := b.Dirs(t.Context(), "")
	for _, err := range []error{b.Put(t.Context(), "a/b", nil), get, list, dirs, b.Delete(t.Context(), "a/b")} {
		require.ErrorContains(t, err, cause)
		assert.False(t, errors.Is(err, fs.ErrNotExist) || strings.Contains(err.Error(), root), "%v", err)
	}
}

func TestDirectory_NeverStandsInForItsMount(t *testing.T) {
	t.Parallel()
	root := filepath.Join(t.TempDir(), "mount")
	b := open(t, root)
	assertAway(t, b, root, "does not exist")

	require.NoError(t, os.Mkdir(root, 0o700))
	require.NoError(t, b.Put(t.Context(), "a/b", nil))
	reader := open(t, root)
	require.Value(reader.Get(t.Context(), "a/b"))(t)
	require.NoError(t, os.Rename(root, root+"-unmounted"))
	require.NoError(t, os.Mkdir(root, 0o700))
	assertAway(t, b, root, "mount it again")
	assertAway(t, reader, root, "mount it again")

	require.NoError(t, os.Remove(root)) // it is still empty
	require.NoError(t, os.WriteFile(root, nil, 0o600))
	assertAway(t, b, root, "not a directory")

	require.NoError(t, os.Remove(root))
	require.NoError(t, os.Rename(root+"-unmounted", root))
	require.Value(b.Get(t.Context(), "a/b"))(t)
}

func TestDirectory_KeepsItsFilesPrivateAndTidy(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	for _, name := range []string{".unfinished/old", ".unfinished/new", "x/.DS_Store", "x/Thumbs.db", "lost+found/1", "x/@eaDir/1"} {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(root, name), nil, 0o600))
	}
	require.NoError(t, os.Chtimes(filepath.Join(root, ".unfinished/old"), time.Time{}, time.Unix(1e9, 0)))
	b := open(t, root)
	require.NoError(t, b.Put(t.Context(), "a/b/c", nil))
	assert.Equal(t, require.Value(os.Stat(filepath.Join(root, "a/b/c")))(t).Mode(), 0o600)
	assert.Len(t, require.Value(b.List(t.Context(), "", ""))(t), 1)
	assert.Error(t, b.Put(t.Context(), "a/b", nil), "a folder is in the way")
	assert.EqualSlices(t, require.Value(fs.Glob(os.DirFS(root), ".unfinished/*"))(t), []string{".unfinished/new"})
	require.NoError(t, b.Delete(t.Context(), "a/b/c"))
	assert.EqualSlices(t, require.Value(b.Dirs(t.Context(), ""))(t), []string{"x"})
}

func TestDirectory_RefusesALargeObject(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(root, "large"), nil, 0o600))
	require.NoError(t, os.Truncate(filepath.Join(root, "large"), bucket.MaxSize+1))
	_, err := open(t, root).Get(t.Context(), "large")
	assert.ErrorContains(t, err, "larger than 128 MiB")
}
