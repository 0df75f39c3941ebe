package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/wheelmq/wheelmq/atomicfile"
	"github.com/wheelmq/wheelmq/internal/bucket/location"
	"github.com/wheelmq/wheelmq/internal/disk/filename"
	"github.com/wheelmq/wheelmq/internal/disk/osfile"
	"github.com/wheelmq/wheelmq/internal/disk/stray"
)

// unfinished is the folder in which objects are written. It stays, and so tells a mounted root from its bare mount point.
const unfinished = ".unfinished"

// directory keeps each object as a file. It never creates its root, which might put the backup on the disk that it backs up.
type directory struct {
	root   string
	marked atomic.Bool // the root was seen with the folder unfinished
	swept  atomic.Bool
}

func openDirectory(at location.Location, _ Settings) (Driver, error) {
	return &directory{root: at.Path}, nil
}

func (d *directory) path(name string) string { return filename.Join(d.root, name) }

// checkRoot never returns fs.ErrNotExist, which would pass for a missing object.
func (d *directory) checkRoot() error {
	marked := d.marked.Load()
	_, err := os.Stat(d.path(unfinished))
	switch {
	case err == nil:
		d.marked.Store(true)
		return nil
	case !errors.Is(err, fs.ErrNotExist):
		return plain(err)
	case marked:
		return errors.New("the backup's directory has lost its content: mount it again, or restart to begin a new backup")
	}
	if _, err = os.Stat(d.root); errors.Is(err, fs.ErrNotExist) {
		return errors.New("the backup's directory does not exist: create or mount it")
	}
	return plain(err)
}

// plain drops the path from an error, because the destination is never shown.
func plain(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("%s in the backup's directory: %w", e.Op, e.Err)
	}
	if e, ok := errors.AsType[*os.LinkError](err); ok {
		return fmt.Errorf("%s in the backup's directory: %w", e.Op, e.Err)
	}
	return err
}

func (d *directory) Put(ctx context.Context, name string, data *io.SectionReader) error {
	if err := d.checkRoot(); err != nil {
		return err
	}
	if !d.swept.Load() {
		if err := d.sweep(); err != nil {
			return plain(err)
		}
	}
	f, err := os.CreateTemp(d.path(unfinished), "")
	if err != nil {
		return plain(err)
	}
	_, err = io.CopyBuffer(struct{ io.Writer }{f}, data, make([]byte, min(data.Size()+1, 256<<10)))
	if err = errors.Join(err, f.Sync(), f.Close(), ctx.Err()); err == nil {
		err = d.place(f.Name(), name)
	}
	if err != nil {
		_ = os.Remove(f.Name()) // or a later sweep does it
	}
	return plain(err)
}

// sweep makes the folder unfinished, and removes what killed writers have left there.
func (d *directory) sweep() error {
	if err := os.Mkdir(d.path(unfinished), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	d.marked.Store(true)
	entries, err := os.ReadDir(d.path(unfinished))
	for _, e := range entries {
		if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > time.Hour {
			_ = os.Remove(d.path(unfinished + "/" + e.Name())) // forbidden deletions must not stop the backup
		}
	}
	d.swept.Store(err == nil)
	return err
}

// place gives a written file its name, durably.
func (d *directory) place(written, name string) error {
	err := osfile.Rename(written, d.path(name))
	// A Delete may remove an empty folder again before the file is in it.
	for try := 0; errors.Is(err, fs.ErrNotExist) && try < 100; try++ {
		if err := d.checkRoot(); err != nil {
			return err
		}
		if err = os.MkdirAll(d.path(path.Dir(name)), 0o700); err == nil || errors.Is(err, fs.ErrExist) {
			err = osfile.Rename(written, d.path(name))
		}
	}
	// Every folder is synced, because another Put may have made it just now.
	for err == nil && name != "." {
		name = path.Dir(name)
		err = atomicfile.SyncDir(d.path(name))
	}
	return err
}

func (d *directory) Get(_ context.Context, name string, read func(io.Reader, int64) error) error {
	f, err := osfile.Open(d.path(name), os.O_RDONLY)
	away := d.checkRoot() // also for an object that is there, so that a mere reader learns that the root is marked
	if err != nil {
		return cmp.Or(away, plain(err))
	}
	defer f.Close()
	info, err := f.Stat()
	switch {
	case err != nil:
		return plain(err)
	case info.IsDir():
		return fs.ErrNotExist
	}
	return plain(read(f, info.Size()))
}

func (d *directory) List(ctx context.Context, dir, after string, deep bool, found func(Object)) error {
	err := d.walk(ctx, dir, after, deep, found)
	return cmp.Or(d.checkRoot(), plain(err))
}

func (d *directory) walk(ctx context.Context, dir, after string, deep bool, found func(Object)) error {
	entries, err := stray.ReadDir(d.path(dir))
	for i := 0; i < len(entries) && err == nil; i++ {
		switch e, name := entries[i], dir+filename.Of(entries[i]); {
		case e.IsDir() && !deep:
			found(Object{Name: name + "/"})
		case e.IsDir() && (name+"/" > after || strings.HasPrefix(after, name+"/")):
			err = d.walk(ctx, name+"/", after, deep, found)
		case !e.IsDir() && deep && name > after:
			var info fs.FileInfo
			if info, err = os.Stat(d.path(name)); err == nil {
				found(Object{Name: name, Size: info.Size(), Modified: info.ModTime()})
			}
		}
		err = cmp.Or(unlessMissing(err), ctx.Err())
	}
	return unlessMissing(err)
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (d *directory) Delete(_ context.Context, name string) error {
	if err := d.checkRoot(); err != nil {
		return err
	}
	if err := unlessMissing(os.Remove(d.path(name))); err != nil {
		return plain(err)
	}
	for dir := path.Dir(name); dir != "." && syscall.Rmdir(d.path(dir)) == nil; { // it fails at the first folder that is not empty
		dir = path.Dir(dir)
	}
	return nil
}

func (d *directory) Versioned() bool { return false }
