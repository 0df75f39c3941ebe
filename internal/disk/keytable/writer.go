package keytable

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"

	"github.com/cespare/xxhash/v2"

	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/store/region"
)

const (
	// writeStep is the step in which a file grows.
	writeStep = 512 << 10
	// syncStep bounds the unsynced bytes, behind which a sync of the commit log might have to wait.
	syncStep = 8 << 20
)

// runWriter writes a run from sorted entries, and buffers only a part of the run.
type runWriter struct {
	fs      region.FS
	dir     string
	file    runFile // file.size excludes the bytes still in out
	out     []byte
	synced  int
	created bool

	block              blockBuilder
	index              entryList // of the section's blocks
	hashes             []uint64  // of the section's keys
	first, last        []byte    // the first key of the section; the last key of the previous block
	sectionFrom        int
	sections           []byte // the directory's rows for the finished sections
	entries, deletions int
}

// newRunWriter gives the run a random name, so that a copy of a store never has another file of the same name.
func newRunWriter(fs region.FS, dir string) *runWriter {
	return &runWriter{fs: fs, dir: dir, file: runFile{id: rand.Uint64()}}
}

func (w *runWriter) name() string { return path.Join(w.dir, w.file.base()) }

func (w *runWriter) offset() int { return w.file.size + len(w.out) }

func (w *runWriter) add(e *entry) error {
	for !w.block.add(e, 1) {
		w.endDataBlock()
		const maxIndexBytes = 1 << 20
		if len(w.hashes) >= sectionKeys || len(w.index.data) >= maxIndexBytes {
			w.endSection()
		}
		if len(w.out) >= writeStep {
			if err := w.write(w.offset()-w.synced >= syncStep); err != nil {
				return err
			}
		}
	}
	if len(w.hashes) == 0 {
		w.first = append(w.first[:0], e.key...)
	}
	w.hashes = append(w.hashes, xxhash.Sum64(e.key))
	w.entries++
	if e.deleted {
		w.deletions++
	}
	return nil
}

// endDataBlock files the block under the shortest key that separates it from the one before.
func (w *runWriter) endDataBlock() {
	first := w.block.at(0).key
	separator := first[:min(sharedPrefix(w.last, first)+1, len(first))]
	w.last = append(w.last[:0], w.block.at(len(w.block.items)-1).key...)
	w.endBlock(&w.index, separator)
}

func (w *runWriter) endBlock(index *entryList, key []byte) {
	var offset [binary.MaxVarintLen64]byte
	index.add(&entry{key: key, value: binary.AppendUvarint(offset[:0], uint64(w.offset()-w.sectionFrom))})
	w.out = w.block.appendTo(w.out, w.file.id, w.offset())
	w.block.reset()
}

// endSection writes levels of the index until one block remains, and then the filter.
func (w *runWriter) endSection() {
	dataEnd, depth := w.offset(), 0
	level := &w.index
	for ; len(level.items) > 1; depth++ {
		above := &entryList{}
		for i := range level.items {
			for e := level.at(i); !w.block.add(&e, 2); {
				w.endBlock(above, w.block.at(0).key)
			}
		}
		w.endBlock(above, w.block.at(0).key)
		level = above
	}
	root, _ := binary.Uvarint(level.at(0).value)
	w.out = append(w.out, make([]byte, -w.offset()&(lineBytes-1))...)
	w.sections = appendBytes(w.sections, w.first)
	w.sections = appendNumbers(w.sections, dataEnd, w.sectionFrom+int(root), depth, w.offset(), linesFor(len(w.hashes)))
	w.out = appendFilter(w.out, w.file.id, w.offset(), w.hashes)
	w.sectionFrom, w.hashes = w.offset(), w.hashes[:0]
	w.index.reset()
}

// write appends out to the file.
func (w *runWriter) write(sync bool) (err error) {
	from, to := w.file.size, w.offset()
	w.created = true
	file, err := w.fs.Open(w.name(), to)
	if err != nil {
		return fmt.Errorf("keytable: %w", err)
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	if err := file.Reserve(from, to); err != nil {
		return fmt.Errorf("keytable: %w", err)
	}
	if err := region.Write(file, from, w.out); err != nil {
		return fmt.Errorf("keytable: %w", err)
	}
	w.file.size, w.out = to, w.out[:0]
	if sync {
		if err := file.Sync(w.synced, to); err != nil {
			return fmt.Errorf("keytable: %w", err)
		}
		w.synced = to
	}
	return nil
}

// finish makes the run durable and opens it. Without entries there is no run.
func (w *runWriter) finish() (*run, error) {
	if w.entries == 0 {
		return nil, nil
	}
	w.endDataBlock()
	w.endSection()
	offset, from := w.offset(), len(w.out)
	w.out = append(appendBytes(appendNumbers(w.out, w.entries, w.deletions), w.last), w.sections...)
	directory := w.out[from:]
	w.out = binary.LittleEndian.AppendUint32(w.out, uint32(len(directory)))
	w.out = binary.LittleEndian.AppendUint32(w.out, checksum(w.file.id, offset, directory))
	w.out = binary.LittleEndian.AppendUint32(w.out, runMagic)
	if err := w.write(true); err != nil {
		return nil, err
	}
	if err := w.fs.SyncDir(w.dir); err != nil {
		return nil, fmt.Errorf("keytable: %w", err)
	}
	return openRun(w.fs, w.dir, w.file)
}

// writeRun writes what a cursor yields. A failure removes the file, because a sync after a failed sync proves nothing.
func writeRun(fs region.FS, dir string, c cursor) (r *run, err error) {
	w := newRunWriter(fs, dir)
	defer func() {
		if err != nil && w.created {
			err = errors.Join(err, fs.Remove(w.name()))
		}
	}()
	defer pagefault.Arm().Catch(&err)
	for e := new(entry); ; {
		ok, err := c.next(e)
		if err != nil {
			return nil, err
		}
		if !ok {
			return w.finish()
		}
		if err := w.add(e); err != nil {
			return nil, err
		}
	}
}
