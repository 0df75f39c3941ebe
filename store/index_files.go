package store

import (
	"errors"
	"fmt"
	"strconv"
	"time"
)

// roll adds a file. As in RocketMQ, its header starts with the previous file's end. Caller holds mu.
func (ix *index) roll() (*indexFile, error) {
	last := ix.last()
	previous := ""
	if last != nil {
		last.writeHeader()
		previous = last.name
	}
	f, err := ix.create(indexFileName(ix.clock.NowMillis(), previous))
	if err != nil {
		return nil, err
	}
	if last != nil {
		f.head.beginOffset, f.head.endOffset = last.head.endOffset, last.head.endOffset
		f.head.beginTimestamp, f.head.endTimestamp = last.head.endTimestamp, last.head.endTimestamp
	}
	f.writeHeader()
	ix.rolled = last != nil
	ix.files = append(ix.files[:len(ix.files):len(ix.files)], f)
	return f, nil
}

func (ix *index) create(name string) (*indexFile, error) {
	if ix.full() {
		return nil, errDiskFull
	}
	r, err := ix.fs.Open(IndexDir+"/"+name, int(ix.geometry.size()))
	if err != nil {
		return nil, err
	}
	ix.dirDirty.Store(true)
	f := &indexFile{name: name, region: r, b: r.Bytes(), indexGeometry: ix.geometry, dirty: true}
	f.head.next = 1
	if err := f.reserve(1); err != nil {
		return nil, errors.Join(err, r.Close(), ix.fs.Remove(IndexDir+"/"+name))
	}
	return f, nil
}

// indexNameDigits: yyyyMMddHHmmssSSS.
const indexNameDigits = 17

// indexFileName formats the local time as RocketMQ does. The result exceeds previous, because names order the files.
func indexFileName(nowMillis int64, previous string) string {
	t := time.UnixMilli(nowMillis)
	name := fmt.Sprintf("%s%03d", t.Format("20060102150405"), t.Nanosecond()/1e6)
	if name > previous {
		return name
	}
	n, err := strconv.ParseInt(previous, 10, 64)
	if err != nil {
		// Unreachable: all names have 17 digits.
		return name
	}
	return fmt.Sprintf("%0*d", indexNameDigits, n+1)
}

// syncFull syncs files as soon as they are full, which keeps checkpoints short.
func (ix *index) syncFull() error {
	if !ix.rolled {
		return nil
	}
	ix.rolled = false
	ix.io.Lock()
	defer ix.io.Unlock()
	ix.mu.RLock()
	defer ix.mu.RUnlock()
	for _, f := range ix.files[:len(ix.files)-1] {
		if err := f.sync(); err != nil {
			ix.fail(err)
			return err
		}
	}
	return nil
}

// sync makes the index durable. It returns the mark and the end timestamp of the last full file, or false if the
// index has failed.
func (ix *index) sync() (mark indexMark, fullUntil int64, ok bool) {
	ix.io.Lock()
	defer ix.io.Unlock()
	ix.mu.RLock()
	defer ix.mu.RUnlock()
	if ix.failed.Err() != nil {
		return mark, 0, false
	}
	mark.Offset = ix.built.Load()
	if err := ix.syncFiles(); err != nil {
		ix.fail(err)
		ix.log.WithError(err).Error("cannot sync the index: newer messages cannot be found by key")
		return mark, 0, false
	}
	if last := ix.last(); last != nil {
		mark.File = last.name
		mark.Next = last.head.next
		mark.Slots = last.slots
		mark.Units = last.units
		mark.Files = len(ix.files)
	}
	for _, f := range ix.files {
		if f.full() {
			fullUntil = max(fullUntil, f.head.endTimestamp)
		}
	}
	return mark, fullUntil, true
}

func (ix *index) syncFiles() error {
	for _, f := range ix.files {
		if err := f.sync(); err != nil {
			return err
		}
	}
	if !ix.dirDirty.Swap(false) {
		return nil
	}
	return ix.fs.SyncDir(IndexDir)
}

// deleteBelow removes the files whose records are all below a log offset, except the last file.
func (ix *index) deleteBelow(offset int64) error {
	ix.io.Lock()
	defer ix.io.Unlock()
	ix.mu.Lock()
	n := 0
	for n < len(ix.files)-1 && ix.files[n].head.endOffset < offset {
		n++
	}
	gone := ix.files[:n]
	ix.files = ix.files[n:]
	for _, f := range gone {
		f.close()
	}
	ix.mu.Unlock()
	for _, f := range gone {
		if err := ix.fs.Remove(IndexDir + "/" + f.name); err != nil {
			return err
		}
	}
	return nil
}
