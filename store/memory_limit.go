package store

import (
	"fmt"
	"math"
	"runtime/debug"
)

// The shares of the memory limit, in percent, that a store in memory watches. The rest is for requests in flight, and for the
// queues and indexes, whose durable copies grow only at the next checkpoint.
const (
	collectPercent = 60 // deleted files are unmapped only by the garbage collector
	clientsPercent = 75 // clients' records are rejected
	allPercent     = 90 // so are due messages, which stay pending
)

const (
	// MemoryFull begins the reason for which a store in memory rejects records.
	MemoryFull = "the store in memory is full"

	measuresPerLimit = 256 // the memory is measured each time that the log has grown by this fraction of the limit
	// leastShare is the fraction of the limit that the log may always take. A test process can be large for other reasons.
	leastShare = 8
)

// memoryUse returns the percentage of the limit that the process uses, or 0 if the store is too small to be the cause.
func (s *Store) memoryUse() (percent int64, why string) {
	logBytes := s.LogEnd() - s.MinCommitLogOffset()
	used, limit := s.opts.MemoryUse()
	if limit <= 0 || logBytes < limit/leastShare {
		return 0, ""
	}
	used = max(used, logBytes) // not every system reports the usage
	return used * 100 / limit, fmt.Sprintf("%s: the process uses %d of %d MiB; reset the server, give it more memory, or keep its store on disk",
		MemoryFull, used>>20, limit>>20)
}

// measureMemory reports whether an internal record fits, and rejects clients' records in time. Caller holds mu.
func (s *Store) measureMemory() (fits bool) {
	if s.opts.MemoryUse == nil {
		s.measureAt = math.MaxInt64
		return true
	}
	percent, why := s.memoryUse()
	if percent >= clientsPercent {
		s.setFull(why, 0)
	} else if percent >= collectPercent {
		s.clean.Wake()
	}
	if percent >= allPercent {
		return false
	}
	_, limit := s.opts.MemoryUse()
	s.measureAt = s.commitLog.end.Load() + limit/measuresPerLimit
	return true
}

// memoryShortage frees what it can, and returns why clients' records are rejected, or "".
func (s *Store) memoryShortage() string {
	if s.opts.MemoryUse == nil {
		return ""
	}
	if percent, _ := s.memoryUse(); percent >= collectPercent {
		debug.FreeOSMemory()
	}
	if percent, why := s.memoryUse(); percent >= clientsPercent {
		return why
	}
	return ""
}
