package region

import (
	"errors"
	"io/fs"

	"github.com/wheelmq/wheelmq/internal/disk/stray"
)

func listDir(path string) (entries []Entry, err error) {
	found, err := stray.ReadDir(path)
	if err != nil {
		return nil, err
	}
	for _, e := range found {
		if e.IsDir() {
			entries = append(entries, Entry{Name: e.Name(), Dir: true})
			continue
		}
		switch info, err := e.Info(); {
		case err == nil:
			entries = append(entries, Entry{Name: e.Name(), Size: info.Size()})
		case !errors.Is(err, fs.ErrNotExist):
			return nil, err
		}
	}
	return entries, nil
}
