package keytable

import (
	"os"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

// A failingDisk fails one operation.
type failingDisk struct {
	region.FS
	countdown int
}

func (d *failingDisk) or(err error) error {
	d.countdown--
	if d.countdown == 0 {
		return os.ErrPermission
	}
	return err
}

func (d *failingDisk) Open(name string, size int) (region.Region, error) {
	r, err := d.FS.Open(name, size)
	return failingRegion{r, d}, d.or(err)
}

func (d *failingDisk) List(dir string) ([]region.Entry, error) {
	entries, err := d.FS.List(dir)
	return entries, d.or(err)
}

func (d *failingDisk) SyncDir(dir string) error { return d.or(d.FS.SyncDir(dir)) }
func (d *failingDisk) Remove(name string) error { return d.or(d.FS.Remove(name)) }

type failingRegion struct {
	region.Region
	disk *failingDisk
}

func (r failingRegion) Reserve(from, to int) error { return r.disk.or(r.Region.Reserve(from, to)) }
func (r failingRegion) Sync(from, to int) error    { return r.disk.or(r.Region.Sync(from, to)) }
func (r failingRegion) Close() error               { return r.disk.or(r.Region.Close()) }

func TestFiles_EachFailedOperationIsReported(t *testing.T) {
	m := newMemtable(0)
	for n := range 600 { // two writes
		key := orderKey(nil, n)
		m.put(entry{key: key, value: make([]byte, writeStep/500)}, slotHash(key))
	}
	for n := 1; ; n++ {
		d := &failingDisk{region.NewMemory(), n}
		r, err := writeRun(d, "keys", m.from(nil))
		if err == nil {
			err = Check(d, "keys", encodeState([]runFile{r.runFile}))
		}
		if err == nil {
			_, err = Open(Options{FS: d, Dir: "keys"}, nil) // removes the file
		}
		if d.countdown > 0 {
			require.NoError(t, err)
			return
		}
		require.ErrorIs(t, err, os.ErrPermission, "operation %d", n)
	}
}
