package store_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/wheelmq/wheelmq/internal/disk/osfile"
	"github.com/wheelmq/wheelmq/internal/disk/trash"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// refusingFS refuses to delete a mapped file, as Windows does. With useBin, it works around that like region.OS on Windows.
type refusingFS struct {
	region.OS
	useBin bool
	mapped sync.Map // *trackedRegion → the inode of its file
}

type trackedRegion struct {
	region.Region
	tree *refusingFS
}

func (r *trackedRegion) Close() error {
	r.tree.mapped.Delete(r)
	return r.Region.Close()
}

func (f *refusingFS) Open(name string, size int) (region.Region, error) {
	r, err := f.OS.Open(name, size)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(f.Root, name)
	info, err := os.Stat(file)
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	tracked := &trackedRegion{r, f}
	f.mapped.Store(tracked, osfile.Inode(file, info))
	return tracked, nil
}

func (f *refusingFS) Remove(name string) error {
	if f.useBin {
		return f.bin().Remove(filepath.Join(f.Root, name))
	}
	return f.delete(filepath.Join(f.Root, name))
}

func (f *refusingFS) bin() trash.Bin { return trash.Bin{Root: f.Root, Delete: f.delete} }

func (f *refusingFS) delete(file string) error {
	if info, err := os.Stat(file); err == nil {
		for _, inode := range f.mapped.Range {
			if inode == osfile.Inode(file, info) {
				return &fs.PathError{Op: "remove", Path: file, Err: fs.ErrPermission}
			}
		}
	}
	return os.RemoveAll(file)
}

const refusingRecords = 1500

// openRefusing returns an idle store with several log files on a refusingFS.
func openRefusing(t *testing.T, useBin bool) (*store.Store, *refusingFS) {
	tree := &refusingFS{OS: region.OS{Root: t.TempDir()}, useBin: useBin}
	opts := options(tree.Root)
	opts.Wrap = func(region.FS) region.FS { return tree }
	s := openIdle(t, opts)
	t.Cleanup(func() { mustClose(t, s) })
	fill(t, s, 0, refusingRecords)
	require.NoError(t, s.TailsStep())
	require.NoError(t, s.FlushStep())
	return s, tree
}

// verifyRest reopens a store, and checks that it has every record that retention had left.
func verifyRest(t *testing.T, s *store.Store, dir string) {
	t.Helper()
	first := s.Queue([]byte("T"), 0).Min()
	s = reopen(t, s, options(dir))
	for at := first; at < refusingRecords/2; at++ {
		u, ok := s.Queue([]byte("T"), 0).Unit(at)
		require.True(t, ok, "unit %d is missing", at)
		v, slice, err := s.Read(u.CommitLogOffset, u.Size)
		require.NoError(t, err)
		assert.Equal(t, string(v.Body), string(record(int(2*at)).Body))
		slice.Release()
	}
}

func TestRefusedRemoval_LeavesNoGap(t *testing.T) {
	t.Parallel()
	for name, dir := range map[string]string{"log": store.CommitLogDir, "queue": store.ConsumeQueueDir + "/T/0"} {
		oldest := dir + "/00000000000000000000"
		t.Run(name+" is reopened", func(t *testing.T) {
			s, tree := openRefusing(t, false)
			reader := require.Value(tree.Open(oldest, 0))(t)
			before := len(require.Value(tree.List(dir))(t))
			s.ExpireStep()
			s.ExpireStep()
			assert.Equal(t, s.Stats().Pinned != nil, dir == store.CommitLogDir, "a log file that blocks retention is reported")
			require.NoError(t, reader.Close())
			assert.Equal(t, len(require.Value(tree.List(dir))(t)), before, "files")
			verifyRest(t, s, tree.Root)
		})
		t.Run(name+" is retried", func(t *testing.T) {
			s, tree := openRefusing(t, false)
			reader := require.Value(tree.Open(oldest, 0))(t)
			s.ExpireStep()
			require.NoError(t, reader.Close())
			s.CleanStep()
			s.ExpireStep()
			_, err := tree.ReadFile(oldest)
			assert.ErrorIs(t, err, fs.ErrNotExist)
			verifyRest(t, s, tree.Root)
		})
	}
}

func TestRefusedRemoval_BinFreesTheNameAtOnce(t *testing.T) {
	t.Parallel()
	inBin := func(t *testing.T, tree *refusingFS) int {
		tree.bin().Empty()
		return len(require.Value(fs.Glob(os.DirFS(tree.Root), ".deleted-*"))(t))
	}
	t.Run("retention", func(t *testing.T) {
		s, tree := openRefusing(t, true)
		u, _ := s.Queue([]byte("T"), 0).Unit(0)
		v, slice, err := s.Read(u.CommitLogOffset, u.Size)
		require.NoError(t, err)
		before := len(require.Value(tree.List(store.CommitLogDir))(t))
		s.ExpireStep()
		s.ExpireStep()
		assert.Equal(t, len(require.Value(tree.List(store.CommitLogDir))(t)), before-2, "log files")
		assert.Equal(t, inBin(t, tree), 1, "files during the read")
		assert.Equal(t, string(v.Body), string(record(0).Body))
		slice.Release()
		assert.Equal(t, inBin(t, tree), 0, "files after the read")
		verifyRest(t, s, tree.Root)
	})
	t.Run("recreated topic", func(t *testing.T) {
		s, tree := openRefusing(t, true)
		reader := require.Value(tree.Open(store.ConsumeQueueDir+"/T/0/00000000000000000000", 0))(t)
		require.NoError(t, s.DeleteTopic("T"))
		fill(t, s, 0, 10)
		verify(t, reopen(t, s, options(tree.Root)), 10)
		assert.Equal(t, inBin(t, tree), 1, "files during the read")
		require.NoError(t, reader.Close())
		assert.Equal(t, inBin(t, tree), 0, "files after the read")
	})
}
