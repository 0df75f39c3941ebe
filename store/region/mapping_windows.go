package region

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sys/windows"

	"github.com/wheelmq/wheelmq/internal/base/offheap"
	"github.com/wheelmq/wheelmq/internal/disk/filename"
	"github.com/wheelmq/wheelmq/internal/disk/osfile"
	"github.com/wheelmq/wheelmq/internal/disk/stray"
)

// writableViews maps the address of each writable mapping to the path of its file, for syncFileSystem.
var writableViews sync.Map

func (o OS) mapShared(f *os.File, size int) ([]byte, error) {
	if o.ReadOnly {
		return mapView(f, size, windows.PAGE_READONLY, windows.FILE_MAP_READ)
	}
	b, err := mapView(f, size, windows.PAGE_READWRITE, windows.FILE_MAP_WRITE)
	if err == nil {
		writableViews.Store(offheap.Address(b), new(f.Name()))
	}
	return b, err
}

func mapPrivate(f *os.File, size int) ([]byte, error) {
	return mapView(f, size, windows.PAGE_WRITECOPY, windows.FILE_MAP_COPY)
}

func mapView(f *os.File, size int, protection, access uint32) ([]byte, error) {
	section, err := windows.CreateFileMapping(windows.Handle(f.Fd()), nil, protection, 0, 0, nil)
	if err != nil {
		return nil, WrapNoSpace(err)
	}
	defer windows.CloseHandle(section) // the view keeps the section alive
	address, err := windows.MapViewOfFile(section, access, 0, 0, uintptr(size))
	if err != nil {
		return nil, WrapNoSpace(err)
	}
	return offheap.At(address, size), nil
}

func unmap(b []byte) error {
	writableViews.Delete(offheap.Address(b))
	return windows.UnmapViewOfFile(offheap.Address(b))
}

// flush takes two steps, because flushing a view neither writes the file's metadata nor empties the drive's cache.
func (r *osRegion) flush(from, to int) error {
	if err := osfile.FlushView(offheap.Address(r.b[from:to]), to-from); err != nil {
		return err
	}
	return flushFile(r.path)
}

func flushFile(path string) error {
	f, err := osfile.Open(path, os.O_RDWR)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // a removed file needs no sync
	}
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// syncFileSystem syncs each mapping and file below a directory, because only an administrator may flush a whole volume.
// NTFS makes a file's name durable together with the file.
func syncFileSystem(dir *os.File) error {
	var errs []error
	for address, path := range writableViews.Range {
		if below, err := filepath.Rel(dir.Name(), *path.(*string)); err != nil || !filepath.IsLocal(below) {
			continue
		}
		err := osfile.FlushView(address.(uintptr), 0)
		if current, _ := writableViews.Load(address); current == path { // otherwise it was unmapped meanwhile
			errs = append(errs, err)
		}
	}
	err := stray.Files(dir.Name(), "", func(string) bool { return false }, func(name string, _ fs.FileInfo) {
		// This process has not changed a file that it may not write.
		if err := flushFile(filename.Join(dir.Name(), name)); !errors.Is(err, fs.ErrPermission) {
			errs = append(errs, err)
		}
	})
	return errors.Join(append(errs, err, osfile.SyncDir(dir))...)
}
