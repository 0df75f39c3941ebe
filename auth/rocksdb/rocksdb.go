// Package rocksdb (internal to WheelMQ) reads and writes the small RocksDB directories in which RocketMQ keeps users,
// ACLs and pops.
//
// Deprecated: WheelMQ no longer uses this package, which forwards to an internal one.
package rocksdb

import (
	"github.com/wheelmq/wheelmq/internal/disk/rocksdb"
	"github.com/wheelmq/wheelmq/store/region"
)

// Read returns the live keys and values of a directory. A missing directory is empty.
func Read(tree region.FS, dir string) (map[string]string, error) { return rocksdb.Read(tree, dir, "") }

// ReadFamily is Read for a column family. "" is the default family.
func ReadFamily(tree region.FS, dir, family string) (map[string]string, error) {
	return rocksdb.Read(tree, dir, family)
}

// Write replaces the content of a directory durably. After a crash each key has its old or its new state.
func Write(tree region.FS, dir string, values map[string]string) error {
	return rocksdb.Write(tree, dir, values)
}
