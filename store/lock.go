package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/wheelmq/wheelmq/internal/disk/osfile"
)

// ErrLocked is wrapped when WheelMQ or RocketMQ already uses the directory.
var ErrLocked = errors.New("the store is in use")

// dirLock is a record lock on the first byte of the file "lock", as RocketMQ takes it. POSIX locks do not
// exclude the same process, so held tracks them too.
type dirLock struct {
	f    *os.File
	path string
}

var held = struct {
	sync.Mutex
	paths map[string]bool
}{paths: make(map[string]bool)}

// lockPath returns the canonical path of a directory's lock file.
func lockPath(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	if real, err := filepath.EvalSymlinks(dir); err == nil {
		dir = real
	}
	return filepath.Join(dir, "lock"), nil
}

func lockDir(dir string) (*dirLock, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("store: %w", err)
	}
	path, err := lockPath(dir)
	if err != nil {
		return nil, fmt.Errorf("store: %w", err)
	}
	held.Lock()
	defer held.Unlock()
	f, err := openLocked(dir, path, os.O_RDWR|os.O_CREATE, osfile.Exclusive)
	if err != nil {
		return nil, err
	}
	if _, err := f.WriteAt([]byte("lock"), 0); err != nil {
		return nil, errors.Join(fmt.Errorf("store: %w", err), f.Close())
	}
	held.paths[path] = true
	return &dirLock{f: f, path: path}, nil
}

// openLocked opens a directory's lock file and takes a record lock of that kind. The caller has locked held.
func openLocked(dir, path string, flag int, kind osfile.LockMode) (*os.File, error) {
	if held.paths[path] {
		return nil, fmt.Errorf("store: %s: %w by this process", dir, ErrLocked)
	}
	f, err := os.OpenFile(path, flag, 0o644)
	if err != nil {
		return nil, fmt.Errorf("store: %w", err)
	}
	if err := osfile.LockFirstByte(f, kind); err != nil {
		return nil, errors.Join(fmt.Errorf("store: %s: %w by another process (lock file %s)", dir, ErrLocked, path), f.Close())
	}
	return f, nil
}

// LockShared keeps servers out of a directory while it is read. The error wraps ErrLocked if a server has it open. It
// does not create a missing lock file.
func LockShared(dir string) (unlock func(), err error) {
	path, err := lockPath(dir)
	if err != nil {
		return nil, fmt.Errorf("store: %w", err)
	}
	held.Lock()
	defer held.Unlock()
	f, err := openLocked(dir, path, os.O_RDONLY, osfile.Shared)
	if errors.Is(err, os.ErrNotExist) {
		return func() {}, nil
	}
	if err != nil {
		return nil, err
	}
	held.paths[path] = true
	return (&dirLock{f: f, path: path}).unlock, nil
}

// unlock closes the descriptor, which releases the record lock.
func (l *dirLock) unlock() {
	held.Lock()
	defer held.Unlock()
	delete(held.paths, l.path)
	// The lock file has no content to lose.
	_ = l.f.Close()
}
