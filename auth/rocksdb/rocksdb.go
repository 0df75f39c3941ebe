// Package rocksdb (internal to WheelMQ) reads and writes the small RocksDB directories in which RocketMQ keeps users,
// ACLs and pops.
//
// It reads what RocketMQ produces there: one column family in write-ahead logs and uncompressed tables
// of format 4 or 5. Anything else is an error. It writes a manifest and one log that holds every key.
package rocksdb

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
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

// Read returns the live keys and values of a directory. A missing directory is empty.
func Read(tree region.FS, dir string) (map[string]string, error) { return ReadFamily(tree, dir, "") }

// ReadFamily is Read for a column family. "" is the default family.
func ReadFamily(tree region.FS, dir, family string) (map[string]string, error) {
	values, err := directory{tree, dir}.read(family)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", dir, err)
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

func (d directory) read(family string) (map[string]string, error) {
	files, err := d.numbered()
	if err != nil {
		return nil, err
	}
	m, err := d.manifest(files, family)
	if err != nil {
		return nil, err
	}
	newest := make(versions)
	for number := range m.tables {
		if err := d.parse(fileName(number, tableSuffix), newest.addTable); err != nil {
			return nil, err
		}
	}
	values := newest.live()
	var logs []uint64
	if m.ours {
		logs = append(logs, m.logNumber)
	}
	for name, number := range files {
		if strings.HasSuffix(name, logSuffix) && number >= m.logNumber {
			logs = append(logs, number)
		}
	}
	slices.Sort(logs)
	for _, number := range slices.Compact(logs) {
		// Write renames whole logs into place, so only RocksDB's may end in a torn record.
		whole := m.ours && number == m.logNumber
		err := d.parse(fileName(number, logSuffix), func(data []byte) error { return replay(data, whole, m.family, values) })
		if err != nil {
			return nil, err
		}
	}
	return values, nil
}

func (d directory) manifest(files map[string]uint64, family string) (*manifest, error) {
	m := &manifest{tables: make(map[uint64]bool), familyName: family}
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
	return m, d.parse(name, m.decode)
}

func (d directory) parse(name string, parse func([]byte) error) error {
	data, err := d.tree.ReadFile(path.Join(d.path, name))
	if err == nil {
		err = parse(data)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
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
		{manifestName, encodeManifest(number)},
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
