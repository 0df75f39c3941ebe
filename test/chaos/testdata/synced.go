package region

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
)

// For each mapped file, the directory synced holds what a disk would have after a power cut. The copies are named by
// inode, so they follow a rename.
const syncedDir = "synced"

var syncedMu sync.Mutex

func syncedPath(info fs.FileInfo) string {
	return filepath.Join(syncedDir, fmt.Sprint(info.Sys().(*syscall.Stat_t).Ino))
}

// noteMapped starts the copy of a file. What the file holds by then was written and synced without a mapping.
func noteMapped(path string, info fs.FileInfo) {
	syncedMu.Lock()
	defer syncedMu.Unlock()
	synced := syncedPath(info)
	if _, err := os.Stat(synced); err == nil {
		return
	}
	check(os.MkdirAll(syncedDir, 0o700))
	check(os.WriteFile(synced+".new", nil, 0o600))
	copyPages(path, synced+".new", 0, info.Size())
	check(os.Rename(synced+".new", synced))
}

// noteSynced copies the pages of a range of a mapped file.
func noteSynced(path string, from, to int64) {
	syncedMu.Lock()
	defer syncedMu.Unlock()
	if info, err := os.Stat(path); err == nil {
		copyPages(path, syncedPath(info), from, min(to, info.Size()))
	}
}

func noteAllSynced(root string) {
	_ = filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			noteSynced(path, 0, 1<<62)
		}
		return nil
	})
}

func copyPages(path, synced string, from, to int64) {
	source, err := os.Open(path)
	if err != nil {
		return // deleted meanwhile
	}
	defer source.Close()
	target, err := os.OpenFile(synced, os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return // never mapped
	}
	check(err)
	defer target.Close()
	const step = 64 << 10
	page := int64(os.Getpagesize())
	to = (to + page - 1) / page * page
	now, before := make([]byte, min(step, max(0, to-from))), make([]byte, min(step, max(0, to-from)))
	for at := from; at < to; at += step {
		n, err := source.ReadAt(now[:min(step, to-at)], at)
		check(err)
		clear(before)
		_, err = target.ReadAt(before[:n], at)
		check(err)
		if !bytes.Equal(now[:n], before[:n]) {
			_, err = target.WriteAt(now[:n], at)
			check(err)
		}
	}
}

func check(err error) {
	if err != nil && err != io.EOF {
		panic(err)
	}
}
