package region

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/wheelmq/wheelmq/internal/disk/filename"
	"github.com/wheelmq/wheelmq/internal/disk/stray"
)

func listDir(path string) (entries []Entry, err error) {
	found, err := stray.ReadDir(path)
	if err != nil {
		return nil, err
	}
	for _, e := range found {
		// The size in an NTFS directory entry can be out of date while the file is mapped.
		switch info, err := os.Stat(filepath.Join(path, e.Name())); {
		case errors.Is(err, fs.ErrNotExist) && e.Type()&^fs.ModeDir == 0: // just deleted, and not a broken link
		case err != nil:
			return nil, err
		case info.IsDir():
			entries = append(entries, Entry{Name: filename.Of(e), Dir: true})
		default:
			entries = append(entries, Entry{Name: filename.Of(e), Size: info.Size()})
		}
	}
	slices.SortFunc(entries, func(a, b Entry) int { return cmp.Compare(a.Name, b.Name) })
	return entries, nil
}
