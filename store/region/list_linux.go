package region

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/disk/stray"
)

// The places of a directory entry's fields.
const (
	direntLength = unsafe.Offsetof(unix.Dirent{}.Reclen)
	direntType   = unsafe.Offsetof(unix.Dirent{}.Type)
	direntName   = unsafe.Offsetof(unix.Dirent{}.Name)
)

// listDir does without os.File and resolves the path only once, because a start lists the directory of every queue.
func listDir(path string) (entries []Entry, err error) {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err == nil {
		entries, err = listOpen(fd)
		_ = unix.Close(fd) // read-only
	}
	if errors.Is(err, unix.EINTR) {
		return listDir(path)
	}
	slices.SortFunc(entries, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })
	return entries, err
}

func listOpen(fd int) (entries []Entry, err error) {
	var buffer [4096]byte
	for {
		n, err := unix.Getdents(fd, buffer[:])
		if err != nil || n == 0 {
			return entries, err
		}
		for b := buffer[:n]; len(b) > 0; b = b[binary.NativeEndian.Uint16(b[direntLength:]):] {
			name, _, _ := bytes.Cut(b[direntName:], []byte{0})
			entry := Entry{Name: string(name), Dir: b[direntType] == unix.DT_DIR}
			if stray.Is(entry.Name) {
				continue
			}
			if !entry.Dir {
				err = describe(fd, &entry)
			}
			switch {
			case err == nil:
				entries = append(entries, entry)
			case errors.Is(err, unix.ENOENT): // removed meanwhile
				err = nil
			default:
				return nil, err
			}
		}
	}
}

func describe(dir int, entry *Entry) error {
	var info unix.Stat_t
	err := unix.Fstatat(dir, entry.Name, &info, unix.AT_SYMLINK_NOFOLLOW)
	entry.Dir = info.Mode&unix.S_IFMT == unix.S_IFDIR
	if !entry.Dir {
		entry.Size = info.Size
	}
	return err
}
