package store

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/store/region"
)

// edition tells the written bytes of a file from all others. It is random and lives in memory, so it does not outlast a
// recovery, a cut or a deletion, which all make a new file object.
type edition struct{ id atomic.Uint64 }

// end must follow every write over bytes that were written before.
func (e *edition) end() { e.id.Store(0) }

func (e *edition) seal(name string, length int64) region.Sealed {
	id := e.id.Load()
	for ; id == 0; id = e.id.Load() {
		e.id.CompareAndSwap(0, rand.Uint64())
	}
	return region.Sealed{Name: name, Version: fmt.Sprintf("%x.%x", id, length), Length: length}
}

// SealedFiles vouches for the last file of the log, the full files of the queues, and the index. It leaves out the last
// files of the queues, which are small and may be very many.
func (s *Store) SealedFiles() (list []region.Sealed) {
	end := s.Published() // later records may be cut while the store is open
	if f := s.commitLog.file(end); f != nil {
		list = append(list, f.edition.seal(f.name, end-f.start))
	}
	for _, q := range s.queues.all() {
		filed := q.filed() * UnitSize
		for _, f := range *q.files.Load() {
			if f.start+f.size <= filed {
				list = append(list, f.edition.seal(f.name, f.size))
			}
		}
	}
	return append(list, s.index.sealedFiles()...)
}

// sealedFiles includes the last file. Its header and slots change with later units, but a recovery makes them anew.
func (ix *index) sealedFiles() (list []region.Sealed) {
	ix.mu.RLock()
	defer ix.mu.RUnlock()
	if ix.failed.Err() != nil {
		return nil // a unit may be half written
	}
	for _, f := range ix.files {
		list = append(list, f.edition.seal(IndexDir+"/"+f.name, f.unitAt(f.head.next)))
	}
	return list
}
