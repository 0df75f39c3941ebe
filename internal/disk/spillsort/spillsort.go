// Package spillsort sorts more records than fit into memory. Its limit is in bytes, because a record may take megabytes.
package spillsort

import (
	"bufio"
	"cmp"
	"container/heap"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
)

// A Key orders records by its first number that differs.
type Key [3]int64

type head struct {
	Key  Key
	Size int64
}

func compare(a, b head) int { return slices.Compare(a.Key[:], b.Key[:]) }

type record struct {
	head
	data []byte
}

// recordBytes is what a record takes in memory besides its data.
const recordBytes = 64

// A Sorter keeps up to Memory bytes, and writes sorted runs to a temporary file beyond that. It must be closed.
type Sorter struct {
	Memory int

	held  []record
	bytes int // of held
	file  *os.File
	ends  []int64 // of the runs in file
}

// Add takes a record. The caller must not change data afterwards.
func (s *Sorter) Add(key Key, data []byte) error {
	s.held = append(s.held, record{head{key, int64(len(data))}, data})
	s.bytes += cap(data) + recordBytes
	if s.bytes <= s.Memory {
		return nil
	}
	return wrap(s.spill())
}

func wrap(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("sort in a temporary file, whose directory TMPDIR chooses: %w", err)
}

// createFile falls back to the working directory, unless the user has chosen tempDir. The container image has no /tmp,
// and works in its volume.
func createFile(tempDir string) (*os.File, error) {
	const prefix = "wheelmq-sort-"
	file, tempErr := os.CreateTemp(tempDir, prefix)
	if tempErr == nil || os.Getenv("TMPDIR") != "" {
		return file, tempErr
	}
	file, err := os.CreateTemp(".", prefix)
	if err != nil {
		return nil, fmt.Errorf("%w; %w", tempErr, err)
	}
	return file, nil
}

func (s *Sorter) sortHeld() {
	slices.SortFunc(s.held, func(a, b record) int { return compare(a.head, b.head) })
}

// spill writes the held records as one run.
func (s *Sorter) spill() (err error) {
	if s.file == nil {
		if s.file, err = createFile(os.TempDir()); err != nil {
			return err
		}
		// A kill then leaves nothing behind. Windows refuses this, so Close tries again.
		_ = os.Remove(s.file.Name())
	}
	s.sortHeld()
	out := bufio.NewWriter(s.file)
	for _, r := range s.held {
		_ = binary.Write(out, binary.LittleEndian, r.head) // Flush returns the first error
		_, _ = out.Write(r.data)
	}
	if err := out.Flush(); err != nil {
		return err
	}
	end, err := s.file.Seek(0, io.SeekCurrent)
	s.ends = append(s.ends, end)
	s.held, s.bytes = nil, 0
	return err
}

// Each visits the records in order, until visit returns an error. The data is valid during the call.
func (s *Sorter) Each(visit func(data []byte) error) error {
	if s.file != nil {
		return s.merge(visit)
	}
	s.sortHeld()
	for _, r := range s.held {
		if err := visit(r.data); err != nil {
			return err
		}
	}
	return nil
}

func (s *Sorter) merge(visit func(data []byte) error) error {
	if err := s.spill(); err != nil {
		return wrap(err)
	}
	var open runs
	begin := int64(0)
	for _, end := range s.ends {
		if err := open.advance(&run{in: bufio.NewReader(io.NewSectionReader(s.file, begin, end-begin))}); err != nil {
			return wrap(err)
		}
		begin = end
	}
	var data []byte
	for len(open) > 0 {
		first := heap.Pop(&open).(*run)
		data = slices.Grow(data[:0], int(first.next.Size))[:first.next.Size]
		_, err := io.ReadFull(first.in, data)
		if err := cmp.Or(err, open.advance(first)); err != nil {
			return wrap(err)
		}
		if err := visit(data); err != nil {
			return err
		}
	}
	return nil
}

// Close deletes the temporary file.
func (s *Sorter) Close() error {
	if s.file == nil {
		return nil
	}
	return wrap(errors.Join(s.file.Close(), os.RemoveAll(s.file.Name())))
}

// A run is a sorted part of the file. Only the head of its next record is in memory.
type run struct {
	in   *bufio.Reader
	next head
}

// runs is a heap.
type runs []*run

// advance reads the next head of a run and adds the run, unless it has ended.
func (h *runs) advance(r *run) error {
	err := binary.Read(r.in, binary.LittleEndian, &r.next)
	if err == nil {
		heap.Push(h, r)
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

func (h *runs) Len() int           { return len(*h) }
func (h *runs) Less(i, j int) bool { return compare((*h)[i].next, (*h)[j].next) < 0 }
func (h *runs) Swap(i, j int)      { (*h)[i], (*h)[j] = (*h)[j], (*h)[i] }
func (h *runs) Push(r any)         { *h = append(*h, r.(*run)) }

func (h *runs) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
