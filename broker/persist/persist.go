// Package persist (internal to WheelMQ) keeps a service's table in one JSON file, as RocketMQ does: the file is replaced
// atomically and the previous version is kept as .bak.
//
// A Dir holds a broker's tables: a directory, or a tree in memory.
package persist

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"reflect"

	"github.com/wheelmq/wheelmq/atomicfile"
	"github.com/wheelmq/wheelmq/internal/disk/osfile"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

// Save replaces path atomically and keeps the previous version as path + ".bak". Both files are always complete.
func Save(path string, v any) error {
	b, err := fastjson.Marshal(v)
	if err != nil {
		return fmt.Errorf("persist: %s: %w", path, err)
	}
	if err := atomicfile.Stage(path, b); err != nil {
		return fmt.Errorf("persist: %w", err)
	}
	if err := keep(path); err != nil {
		return fmt.Errorf("persist: %w", atomicfile.Unstage(path, err))
	}
	if err := atomicfile.Commit(path); err != nil {
		return fmt.Errorf("persist: %w", err)
	}
	return nil
}

// link is os.Link, except in tests.
var link = os.Link

// keep links the current file to the name of its backup, or copies it on a disk without hard links.
func keep(path string) error {
	next := path + ".bak.tmp"
	if err := os.Remove(next); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	// File systems disagree about the error that means "no hard links".
	if link(path, next) == nil {
		return osfile.Rename(next, path+".bak")
	}
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return atomicfile.Replace(path+".bak", content)
}

// Load reads path into v, or its .bak if path is missing or unreadable. The error wraps fs.ErrNotExist if neither
// exists. It accepts RocketMQ's unquoted integer keys. An unreadable file is renamed to path + ".damaged", so that
// Save does not make it the backup.
func Load(path string, v any) error {
	_, err := load(path, v)
	return err
}

// load implements Load. instead is the reason for reading the backup, or nil.
func load(path string, v any) (instead, err error) {
	return loadOr(v, os.ReadFile, path, func() error { return osfile.Rename(path, path+".damaged") })
}

// loadOr reads path and falls back to its backup. It renames a damaged file.
func loadOr(v any, read func(string) ([]byte, error), path string, renameDamaged func() error) (instead, err error) {
	if err = loadFile(v, read, path); err == nil {
		return nil, nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		if failed := renameDamaged(); failed != nil {
			err = fmt.Errorf("%w; cannot rename it: %w", err, failed)
		}
	}
	if bak := loadFile(v, read, path+".bak"); bak == nil {
		return err, nil
	}
	return nil, err
}

// loadFile leaves v alone unless all of the file can be read into it.
func loadFile(v any, read func(string) ([]byte, error), path string) error {
	b, err := read(path)
	if err != nil {
		return fmt.Errorf("persist: %w", err)
	}
	whole := reflect.New(reflect.TypeOf(v).Elem())
	if err := fastjson.Unmarshal(b, whole.Interface()); err != nil {
		return fmt.Errorf("persist: %s: %w", path, err)
	}
	reflect.ValueOf(v).Elem().Set(whole.Elem())
	return nil
}
