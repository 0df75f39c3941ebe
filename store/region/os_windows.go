package region

import (
	"errors"
	"os"
	"path"
	"slices"

	"github.com/wheelmq/wheelmq/internal/disk/osfile"
	"github.com/wheelmq/wheelmq/internal/disk/trash"
)

// reservedWhole lists the directories whose files are reserved in full as soon as they are created.
var reservedWhole = []string{"commitlog", "reserve"}

// extend grows a file. Windows allocates an ordinary file at once and without writing it, but the space of a sparse file can
// only be reserved by writing it. So a file becomes sparse only if much of it may stay unused.
func extend(f *os.File, name string, size int) error {
	if !slices.Contains(reservedWhole, path.Dir(name)) {
		osfile.AllowHoles(f)
	}
	return f.Truncate(int64(size))
}

// allocateRange leaves a file with holes to the caller's fallback. Any other file has its space already.
func allocateRange(f *os.File, _, _ int) error {
	size, allocated, err := osfile.Sizes(f)
	if err == nil && allocated < size {
		return errors.ErrUnsupported
	}
	return err
}

func (o OS) bin() trash.Bin { return trash.Bin{Root: o.Root, Delete: os.Remove} }

func (o OS) removeAll(path string) error { return o.bin().Remove(path) }

// freeRemoved deletes the files that were still mapped when they were removed.
func (o OS) freeRemoved() {
	if !o.ReadOnly {
		o.bin().Empty()
	}
}

// ReadData implements the function of that name. On Windows the caller must map the file.
func (OS) ReadData(string, []byte) (int, error) { return 0, errors.ErrUnsupported }

// WriteData implements the function of that name. On Windows the caller must map the file.
func (OS) WriteData(string, int64, int64, []byte) error { return errors.ErrUnsupported }

// ReadAhead has no effect on Windows.
func ReadAhead(Region, bool) {}

// Blank implements Region. The first write creates the pages.
func (r *osRegion) Blank(int, int) {}

// Written implements Region. It does not rely on holes, which may have unflushed data in a mapping.
func (r *osRegion) Written(after int) (from, to int) { return after, len(r.b) }
