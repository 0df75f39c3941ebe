package space

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/wheelmq/wheelmq/internal/disk/declared"
	"github.com/wheelmq/wheelmq/internal/disk/osfile"
	"github.com/wheelmq/wheelmq/store"
)

// stageDir is the directory that the store counts as free space.
const stageDir = "timerstage"

// fileSizes returns the space that each directory of the store takes on the disk of the log.
func (s *Service) fileSizes(used int64) (map[string]int64, error) {
	if s.opts.Dir == "" {
		return map[string]int64{"the store in memory": used}, nil
	}
	log, err := osfile.Stat(filepath.Join(s.opts.Dir, store.CommitLogDir))
	sizes := make(map[string]int64)
	for _, f := range declared.Files {
		name, _, _ := strings.Cut(f.Name, "/")
		if _, measured := sizes[name]; measured || err != nil {
			continue
		}
		sizes[name] = 0
		err = fs.WalkDir(os.DirFS(s.opts.Dir), name, func(path string, _ fs.DirEntry, err error) error {
			file, statErr := osfile.Stat(filepath.Join(s.opts.Dir, path))
			err = cmp.Or(err, statErr)
			if errors.Is(err, fs.ErrNotExist) {
				return nil // not in use, or just deleted
			}
			if file.Device == log.Device {
				sizes[name] += file.Allocated // many files are sparse
			}
			return err
		})
	}
	if err != nil {
		return nil, fmt.Errorf("measure %s: %w", s.opts.Dir, err)
	}
	return sizes, nil
}
