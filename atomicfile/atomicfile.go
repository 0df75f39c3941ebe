// Package atomicfile (internal to WheelMQ) replaces small files so that a crash or a power loss leaves either the old or the
// new content.
package atomicfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/wheelmq/wheelmq/internal/base/descriptors"
	"github.com/wheelmq/wheelmq/internal/disk/diskwait"
	"github.com/wheelmq/wheelmq/internal/disk/osfile"
)

// Replace calls Stage and Commit. It creates a missing directory.
func Replace(path string, content []byte) error {
	if err := Stage(path, content); err != nil {
		return err
	}
	return Commit(path)
}

// Stage writes and syncs the new content beside path. A failure leaves no file behind.
func Stage(path string, content []byte) error {
	diskwait.Begin(path)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return fmt.Errorf("atomicfile: %w", err)
	}
	f, err := descriptors.Retry(func() (*os.File, error) { return os.Create(staged(path)) })
	if err != nil {
		return fmt.Errorf("atomicfile: %w", err)
	}
	if err := writeSynced(f, content); err != nil {
		return fmt.Errorf("atomicfile: %w", Unstage(path, err))
	}
	return nil
}

// Commit renames the staged file to path and syncs the directory.
func Commit(path string) error {
	if err := osfile.Rename(staged(path), path); err != nil {
		return fmt.Errorf("atomicfile: %w", Unstage(path, err))
	}
	return SyncDir(filepath.Dir(path))
}

// SyncDir makes the names in a directory durable.
func SyncDir(path string) error {
	diskwait.Begin(path)
	d, err := descriptors.Retry(func() (*os.File, error) { return osfile.Open(path, os.O_RDONLY) })
	if err != nil {
		return fmt.Errorf("atomicfile: %w", err)
	}
	if err := errors.Join(osfile.SyncDir(d), d.Close()); err != nil {
		return fmt.Errorf("atomicfile: sync directory: %w", err)
	}
	return nil
}

// Unstage removes the staged file and returns err.
func Unstage(path string, err error) error {
	if failed := os.Remove(staged(path)); failed != nil && !errors.Is(failed, fs.ErrNotExist) {
		return errors.Join(err, failed)
	}
	return err
}

func staged(path string) string { return path + ".tmp" }

// writeSynced writes the content of a file durably and closes it.
func writeSynced(f *os.File, content []byte) error {
	if _, err := f.Write(content); err != nil {
		return errors.Join(err, f.Close())
	}
	return errors.Join(f.Sync(), f.Close())
}
