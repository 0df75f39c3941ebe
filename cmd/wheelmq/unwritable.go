package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/base/oserror"
	"github.com/wheelmq/wheelmq/internal/disk/declared"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/store"
)

// explainUnwritable adds the absolute path, the user and the remedy to a failed start that could not write to a data directory.
func explainUnwritable(err error, c *config.Config) error {
	failed, ok := errors.AsType[*fs.PathError](err)
	readOnly := oserror.Is(err, syscall.EROFS)
	if !ok || (!readOnly && !errors.Is(err, fs.ErrPermission)) {
		return err
	}
	key, dir := dataDirOf(failed.Path, c)
	if key == "" {
		return err
	}
	remedy := "give this user write access to it"
	if readOnly {
		remedy = "mount a writable volume there"
	} else if os.Getuid() >= 0 && holdsOnlyAStore(dir) { // Windows has no such IDs
		remedy = fmt.Sprintf("as root, run mkdir -p %s && chown -R %d:%d %[1]s (for a container, use the host's path of the mounted directory)",
			plaintext.ShellWord(dir), os.Getuid(), os.Getgid())
	}
	return fmt.Errorf("user %s cannot write to %s (%w): %s, or set %s to another directory", userName(), dir, err, remedy, key)
}

// holdsOnlyAStore reports whether dir is missing, empty or only a store. A recursive chown of any other directory, such as / or
// /var/lib, would damage the system.
func holdsOnlyAStore(dir string) bool {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return e.Name() == "lost+found" })
	isStore := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == store.CommitLogDir })
	isShared := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.IsDir() && !isStoreEntry(e.Name()) })
	return len(entries) == 0 || (isStore && !isShared)
}

func isStoreEntry(name string) bool {
	return slices.ContainsFunc(declared.Files, func(f declared.File) bool { return f.Name == name || strings.HasPrefix(f.Name, name+"/") })
}

// dataDirOf returns the setting and absolute path of the directory that holds path, or else of one that path is a parent of.
func dataDirOf(path string, c *config.Config) (key, dir string) {
	for _, setting := range []struct{ key, dir string }{
		{"storePathCommitLog", c.StorePathCommitLog}, {"controllerStorePath", c.ControllerStorePath}, {"storePathRootDir", c.StorePathRootDir},
	} {
		absolute, err := filepath.Abs(setting.dir)
		switch {
		case setting.dir == "" || err != nil:
		case isBelow(path, absolute):
			return setting.key, absolute
		case isBelow(absolute, path):
			key, dir = setting.key, absolute
		}
	}
	return key, dir
}

// isBelow reports whether path is dir or lies in it.
func isBelow(path, dir string) bool {
	path, pathErr := filepath.Abs(path)
	dir, dirErr := filepath.Abs(dir)
	relative, err := filepath.Rel(dir, path)
	return errors.Join(pathErr, dirErr, err) == nil && filepath.IsLocal(relative)
}

// userName returns the name of this process's user, or its ID in an image that has no names.
func userName() string {
	if u, err := user.Current(); err == nil && u.Username != "" {
		return u.Username
	}
	return strconv.Itoa(os.Getuid())
}
