// Package rocksdb reads the RocksDB directories of RocketMQ, and writes small ones.
//
// It reads what RocketMQ produces: column families in write-ahead logs and block-based tables of format 4 or 5, with
// puts, deletions and range deletions. Anything else is an error. It writes a manifest and one log that holds every key.
//
// A reader holds one block and the index of each table that overlaps its position, and the newest entry of each key in
// the write-ahead logs, which RocksDB's write buffers limit.
package rocksdb

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/store/region"
)

const (
	currentFile    = "CURRENT"
	manifestPrefix = "MANIFEST-"
	logSuffix      = ".log"
	tableSuffix    = ".sst"
	firstLog       = 1 // the number of the log that Write puts into an empty directory
)

// Each visits the live keys of a column family in ascending order, until visit returns an error. "" is the default
// family. A missing directory or family is empty. The key and the value are valid during the call.
func Each(tree region.FS, dir, family string, visit func(key, value []byte) error) error {
	if err := (directory{tree, dir}).each(family, visit); err != nil {
		return fmt.Errorf("read %s: %w", dir, err)
	}
	return nil
}

// Read returns all that Each visits.
func Read(tree region.FS, dir, family string) (map[string]string, error) {
	values := make(map[string]string)
	err := Each(tree, dir, family, func(key, value []byte) error {
		values[string(key)] = string(value)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return values, nil
}

// Write replaces the content of a directory durably. After a crash each key has its old or its new state.
func Write(tree region.FS, dir string, values map[string]string) error {
	if err := (directory{tree, dir}).write(values); err != nil {
		return fmt.Errorf("write %s: %w", dir, err)
	}
	return nil
}

type directory struct {
	tree region.FS
	path string
}

func (d directory) each(family string, visit func(key, value []byte) error) error {
	files, err := d.numbered()
	if err != nil {
		return err
	}
	m, err := d.manifest(files, family)
	if err != nil {
		return err
	}
	logged, err := d.replay(files, m)
	if err != nil {
		return err
	}
	all := merger{dir: d, unopened: m.ordered()}
	defer all.close()
	if err := all.add(logged.cursor(), logged.ranges); err != nil {
		return err
	}
	return all.each(visit)
}

// replay reads the write-ahead logs that the tables do not cover.
func (d directory) replay(files map[string]uint64, m *manifest) (*memtable, error) {
	var logs []uint64
	if m.ours && m.family != noFamily {
		logs = append(logs, m.logNumber)
	}
	for name, number := range files {
		if strings.HasSuffix(name, logSuffix) && number >= m.logNumber {
			logs = append(logs, number)
		}
	}
	slices.Sort(logs)
	logged := newMemtable(m.family)
	for _, number := range slices.Compact(logs) {
		// Write renames whole logs into place, so only RocksDB's may end in a torn record.
		whole := m.ours && number == m.logNumber
		if err := d.readLog(fileName(number, logSuffix), whole, logged.apply); err != nil {
			return nil, err
		}
	}
	return logged, nil
}

func (d directory) manifest(files map[string]uint64, family string) (*manifest, error) {
	m := &manifest{tables: make(map[uint64]tableInfo), familyName: family}
	if family != "" {
		m.family = noFamily
	}
	current, err := d.tree.ReadFile(path.Join(d.path, currentFile))
	if isNew(err, files) {
		return m, nil
	}
	if err != nil {
		return nil, err
	}
	name := string(bytes.TrimSpace(current))
	if _, ok := files[name]; !ok {
		return nil, fmt.Errorf("%s names no manifest of this directory", currentFile)
	}
	return m, d.readLog(name, true, m.add)
}

func (d directory) readLog(name string, whole bool, visit func(record []byte) error) error {
	f, err := d.open(name)
	if err == nil {
		defer f.close()
		err = eachRecord(f, whole, visit)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// file is an open file.
type file struct {
	*io.SectionReader
	close func() error
}

// open reads a file of the disk piece by piece, and one of another tree at once.
func (d directory) open(name string) (file, error) {
	disk, ok := d.tree.(region.OS)
	if !ok {
		data, err := d.tree.ReadFile(path.Join(d.path, name))
		return inMemory(data), err
	}
	f, err := os.Open(filepath.Join(disk.Root, d.path, name))
	if err != nil {
		return file{}, err
	}
	info, err := f.Stat()
	if err != nil {
		return file{}, errors.Join(err, f.Close())
	}
	return file{io.NewSectionReader(f, 0, info.Size()), f.Close}, nil
}

func inMemory(data []byte) file {
	return file{io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data))), func() error { return nil }}
}

func (d directory) write(values map[string]string) error {
	old, err := d.numbered()
	if err != nil {
		return err
	}
	number := highest(old) + 1
	if _, err := d.tree.ReadFile(path.Join(d.path, currentFile)); isNew(err, old) {
		number, old = firstLog, nil
	}
	manifestName := manifestPrefix + fileName(number+1, "")
	for _, file := range []struct {
		name string
		data []byte
	}{
		{fileName(number, logSuffix), encodeLog(encodeBatch(values))},
		{manifestName, encodeLog(encodeEdit(number))},
		{currentFile, []byte(manifestName + "\n")},
	} {
		if err := d.tree.WriteFile(path.Join(d.path, file.name), file.data); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(old)) {
		if err := d.tree.Remove(path.Join(d.path, name)); err != nil {
			return err
		}
	}
	return nil
}

// numbered returns the numbers of the manifests, logs and tables by file name.
func (d directory) numbered() (map[string]uint64, error) {
	entries, err := d.tree.List(d.path)
	files := make(map[string]uint64)
	for _, entry := range entries {
		digits := strings.TrimPrefix(entry.Name, manifestPrefix)
		digits = strings.TrimSuffix(strings.TrimSuffix(digits, logSuffix), tableSuffix)
		if number, err := strconv.ParseUint(digits, 10, 62); err == nil && digits != entry.Name {
			files[entry.Name] = number
		}
	}
	return files, err
}

// isNew reports, by the error of reading CURRENT, whether a directory is empty or its first Write was interrupted.
func isNew(current error, files map[string]uint64) bool {
	return errors.Is(current, fs.ErrNotExist) && highest(files) <= firstLog+1
}

func highest(files map[string]uint64) (n uint64) {
	for _, number := range files {
		n = max(n, number)
	}
	return n
}

func fileName(number uint64, suffix string) string { return fmt.Sprintf("%06d%s", number, suffix) }
