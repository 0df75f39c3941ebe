package backup

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wheelmq/wheelmq/internal/disk/sparse"
	"github.com/wheelmq/wheelmq/store"
)

// A Snapshot is a store's files as of one moment.
type Snapshot struct {
	source  *Source
	log     checkedLog // may be nil
	summary Summary
	files   []*liveFile // sorted by name
}

// retain opens the file, or the files of the directory, that the store is about to replace or remove. s may be nil.
func (s *Snapshot) retain(name string) {
	if s == nil {
		return
	}
	first := sort.Search(len(s.files), func(i int) bool { return s.files[i].Name >= name })
	for _, f := range s.files[first:] {
		rest, ok := strings.CutPrefix(f.Name, name)
		if !ok {
			return
		}
		if rest == "" || rest[0] == '/' {
			f.retain()
			f.removed.Store(true)
		}
	}
}

// Send writes the snapshot once, without the content of the versions that the receiver knows.
func (s *Snapshot) Send(w io.Writer, versions []string) error {
	known := make(map[string]bool, len(versions))
	for _, version := range versions {
		known[version] = true
	}
	lines := json.NewEncoder(w)
	if err := lines.Encode(s.summary); err != nil {
		return err
	}
	has := func(f File) bool { return known[f.Version] }
	cut := false
	err := s.pass(s.files, has, func(e entry, content io.Reader) error {
		err := lines.Encode(e)
		if err == nil && !e.Known {
			_, err = io.CopyN(w, content, e.Length)
		}
		if err != nil {
			cut = true
			return fmt.Errorf("send %s: %w", e.Name, err)
		}
		return nil
	})
	if cut { // the receiver would take a line for the rest of the file
		return err
	}
	if err != nil {
		return errors.Join(err, lines.Encode(entry{Error: err.Error()}))
	}
	return lines.Encode(entry{End: true})
}

// Summary describes the snapshot.
func (s *Snapshot) Summary() Summary { return s.summary }

// File describes a file of a snapshot.
type File = file

// Each is Send for a receiver in this process. It passes the first Length bytes of each file to receive, unless the file has
// a version and has reports true. The files that may change come first, and the log last. Of the log, only the full files
// have a version here.
func (s *Snapshot) Each(has func(File) bool, receive func(f File, content io.Reader) error) error {
	rank := func(f *liveFile) int {
		if f.inLog() {
			return 2
		}
		return min(len(f.Version), 1)
	}
	files := slices.SortedStableFunc(slices.Values(s.files), func(a, b *liveFile) int { return rank(a) - rank(b) })
	for _, f := range files {
		if f.inLog() && f.Length < f.Size {
			f.Version = ""
		}
	}
	return s.pass(files, has, func(e entry, content io.Reader) error {
		if e.Known {
			return nil
		}
		return receive(e.file, content)
	})
}

// pass gives each file to receive, and then frees it. It opens only those that the receiver lacks.
func (s *Snapshot) pass(files []*liveFile, has func(File) bool, receive func(e entry, content io.Reader) error) error {
	for _, f := range files {
		known := f.Version != "" && has(f.file)
		var content io.Reader
		if !known { // a file with a version has its Length already
			if err := s.examine(f); err != nil {
				return err
			}
			content = f.handle
		}
		if err := receive(entry{file: f.file, Known: known}, content); err != nil {
			return err
		}
		release(f)
		if err := s.source.err(); err != nil {
			return err
		}
	}
	return nil
}

// examine opens a file, measures it, and counts the damaged records of a log file.
func (s *Snapshot) examine(f *liveFile) error {
	if err := f.measure(); err != nil {
		return err
	}
	name, inLog := strings.CutPrefix(f.Name, store.CommitLogDir+"/")
	if !inLog || s.log == nil {
		return nil
	}
	start, err := strconv.ParseInt(name, 10, 64)
	if err == nil {
		f.Damaged, err = s.log.CheckLog(start, start+f.Length)
	}
	if err != nil {
		return fmt.Errorf("check %s: %w", f.Name, err)
	}
	return nil
}

// Close frees the space of the files that the store has removed meanwhile.
func (s *Snapshot) Close() {
	s.source.mu.Lock()
	s.source.current = nil
	s.source.mu.Unlock()
	release(s.files...)
}

// unmeasured is the Length of a file before measure.
const unmeasured = -1

// A liveFile is opened as late as possible, because a store may have more files than the process has descriptors.
type liveFile struct {
	file
	path     string
	modified time.Time
	inode    uint64

	removed, released atomic.Bool

	opening sync.Once
	handle  *os.File
	err     error // of opening; it fails the backup, never the store
}

func (f *liveFile) inLog() bool { return strings.HasPrefix(f.Name, store.CommitLogDir+"/") }

func (f *liveFile) retain() { f.opening.Do(func() { f.handle, f.err = f.open() }) }

func release(files ...*liveFile) {
	for _, f := range files {
		f.opening.Do(func() {})
		f.released.Store(true)
		if f.handle != nil {
			_ = f.handle.Close() // read-only
			f.handle = nil
		}
	}
}

// measure opens the file and, unless Length is fixed already, sets it to the end of the last byte that is not zero.
func (f *liveFile) measure() error {
	f.retain()
	if f.err != nil || f.Length != unmeasured {
		return f.err
	}
	info, err := f.handle.Stat()
	if err != nil {
		return err
	}
	f.Size = info.Size()
	chunk := make([]byte, min(sparse.ChunkSize, f.Size))
	for f.Length = f.Size; f.Length > 0; {
		chunk = chunk[:min(sparse.ChunkSize, f.Length)]
		f.Length -= int64(len(chunk))
		if _, err := f.handle.ReadAt(chunk, f.Length); err != nil {
			return err
		}
		if !sparse.IsHole(chunk) {
			f.Length += int64(len(bytes.TrimRight(chunk, "\x00")))
			break
		}
	}
	return nil
}
