package storeimport

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/wheelmq/wheelmq/internal/disk/filename"
	"github.com/wheelmq/wheelmq/internal/disk/osfile"
	"github.com/wheelmq/wheelmq/internal/disk/stray"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// pageSize is the unit in which zeros become holes.
const pageSize = 4096

// copyStep holds whole pages, and whole units of the queues and of the timer log.
const copyStep = 260 * pageSize

// numberedFile is a file that is named by the offset of its first byte.
type numberedFile struct {
	name        string
	start, size int64
}

func numberedName(start int64) string { return fmt.Sprintf("%020d", start) }

// numberedFiles lists those of a directory that are not empty, in order.
func numberedFiles(tree region.FS, dir string) (files []numberedFile, _ error) {
	entries, err := tree.List(dir)
	for _, e := range entries {
		if start, err := strconv.ParseInt(e.Name, 10, 64); err == nil && e.Name == numberedName(start) && e.Size > 0 {
			files = append(files, numberedFile{dir + "/" + e.Name, start, e.Size})
		}
	}
	return files, err
}

// withBytes maps a file while use runs.
func withBytes(tree region.OS, name string, use func([]byte) error) (err error) {
	tree.ReadOnly = true
	mapped, err := tree.Open(name, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, mapped.Close()) }()
	return use(mapped.Bytes())
}

// isReplaced reports whether a file or directory of the original is converted or left out.
func (j *job) isReplaced(name string, isDir bool) bool {
	dir, base := path.Split(name)
	switch dir {
	case "":
		return slices.Contains([]string{"lock", "reserve", messagesDir, popDir, separateQueuesDir}, base) ||
			(isDir && strings.HasPrefix(base, dledgerPrefix)) || (base == store.IndexDir && j.rebuildsIndex)
	case store.ConsumeQueueDir + "/":
		return !isDir
	case store.CommitLogDir + "/":
		return j.dledger != nil && base >= numberedName(j.dledger.start())
	case "config/":
		return slices.Contains(tableDirs, name) || j.replacesTableFile(strings.TrimSuffix(name, ".bak"))
	}
	q, isQueue := queueAt(name)
	return isQueue && !j.keepsFilesOf(q)
}

// eachFile visits the files below a directory that are copied. It follows links, as the broker does.
func (j *job) eachFile(dir string, visit func(name string, info fs.FileInfo) error) error {
	entries, err := stray.ReadDir(filename.Join(j.From, dir))
	if err != nil {
		return err
	}
	for _, e := range entries {
		name := path.Join(dir, filename.Of(e))
		info, err := os.Stat(filename.Join(j.From, name))
		switch {
		case err != nil:
		case j.isReplaced(name, info.IsDir()):
		case info.IsDir():
			err = j.eachFile(name, visit)
		case info.Mode().IsRegular():
			err = visit(name, info)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkSpace compares the free space with what the files of the original take, without their holes, and what the import
// adds.
func (j *job) checkSpace() error {
	need := int64(len(j.ends)) * pageSize
	if j.hasState {
		// An open store allocates the rest of the current log file, a spare log file, the disk reserve, and the services'
		// first files.
		const serviceFiles = 8 << 20
		need += 2*j.logFileSize + j.logFileSize/8 + serviceFiles
	}
	count := func(name string, info fs.FileInfo) error {
		file, err := osfile.Stat(filename.Join(j.From, name))
		need += min(info.Size(), file.Allocated)
		j.total += info.Size()
		return err
	}
	err := j.eachFile("", count)
	if err == nil && j.dledger != nil {
		err = j.eachFile(j.dledger.dataDir(), count)
	}
	if err != nil {
		return err
	}
	space, err := j.space()
	if err == nil && space.Free < need {
		const kib = 1 << 10
		err = fmt.Errorf("%w: the new store needs about %d KiB, and %s has %d KiB free", region.ErrNoSpace, need/kib, j.To, space.Free/kib)
	}
	return err
}

func (j *job) advance(bytes int64) error {
	j.done += bytes
	if j.Progress != nil {
		j.Progress(j.done, j.total)
	}
	return j.ctx.Err()
}

func (j *job) copyFiles() error {
	buffer := make([]byte, copyStep)
	return j.eachFile("", func(name string, info fs.FileInfo) error {
		in, err := os.Open(filename.Join(j.From, name))
		if err != nil {
			return err
		}
		defer in.Close()
		if err := j.makeDirLike(path.Dir(name)); err != nil {
			return err
		}
		err = j.create(name, info.Mode().Perm(), func(out *os.File) error {
			for at := int64(0); at < info.Size(); at += copyStep {
				chunk := buffer[:min(copyStep, info.Size()-at)]
				if _, err := io.ReadFull(in, chunk); err != nil {
					return fmt.Errorf("read %s: %w", name, err)
				}
				j.dledger.adjustUnits(name, chunk)
				if err := errors.Join(writeSparse(out, chunk, at), j.advance(int64(len(chunk)))); err != nil {
					return err
				}
			}
			return out.Truncate(info.Size())
		})
		if err != nil {
			return err
		}
		return j.keepAge(name, name)
	})
}

// makeDirLike creates a directory with the permissions of the original's: config/users holds passwords.
func (j *job) makeDirLike(dir string) error {
	info, err := os.Stat(filename.Join(j.From, dir))
	if err != nil {
		return err
	}
	return os.MkdirAll(filename.Join(j.to.Root, dir), info.Mode().Perm()|0o700)
}

// keepAge gives a file the time of its original, by which a RocketMQ store's files expire.
func (j *job) keepAge(name, original string) error {
	info, err := os.Stat(filename.Join(j.From, original))
	if err != nil {
		return err
	}
	return os.Chtimes(filename.Join(j.to.Root, name), time.Time{}, info.ModTime())
}

// create writes a new file of the new store.
func (j *job) create(name string, mode fs.FileMode, write func(*os.File) error) error {
	name = filename.Join(j.to.Root, name)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	out, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode|0o600)
	if err != nil {
		return err
	}
	osfile.AllowHoles(out)
	return errors.Join(write(out), out.Close())
}

var emptyPage [pageSize]byte

// writeSparse leaves out the pages of zeros at both ends of a chunk.
func writeSparse(out *os.File, chunk []byte, at int64) error {
	for bytes.HasPrefix(chunk, emptyPage[:]) {
		chunk, at = chunk[pageSize:], at+pageSize
	}
	for bytes.HasSuffix(chunk, emptyPage[:]) {
		chunk = chunk[:len(chunk)-pageSize]
	}
	_, err := out.WriteAt(chunk, at)
	return err
}
