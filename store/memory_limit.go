package store

import (
	"fmt"
	"math"
	"runtime/debug"

	"github.com/wheelmq/wheelmq/internal/model/topicname"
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
	// MemoryRemedy is the advice for MemoryFull.
	MemoryRemedy = "reset the server with the test API, or start it with more memory or a store on disk"

	measuresPerLimit = 256 // the memory is measured each time that the log has grown by this fraction of the limit
	// leastShare is the fraction of the limit that the log may always take. A test process can be large for other reasons.
	leastShare = 8
	// farCopies is how many more copies of a far timer can exist at its delivery. It moves to a new file twice and is then
	// read, and each file has a second copy for simulated power cuts.
	farCopies = 6
)

// noteWaiting estimates what the delivery of the waiting messages will add to a store in memory, so that it accepts no more of them
// than it can deliver. A canceled message stays in the estimate, and a restart forgets all. Caller holds mu.
func (s *Store) noteWaiting(topic string, size int, internal bool) {
	switch {
	case topicname.Is(topic, topicname.Waiting):
		s.waitingBytes.Store(min(s.waitingBytes.Load()+int64(size), s.commitLog.end.Load()+int64(size)-s.commitLog.min()))
	case internal && !topicname.Is(topic, topicname.State):
		s.waitingBytes.Store(max(s.waitingBytes.Load()-int64(size), 0))
	}
}

// memoryUse returns the percentage of the limit that the process uses with some more bytes, or 0 if the store is too small to
// be the cause.
func (s *Store) memoryUse(waiting int64) (percent int64, why string) {
	logBytes := s.LogEnd() - s.MinCommitLogOffset()
	used, limit := s.opts.MemoryUse()
	if limit <= 0 || logBytes+waiting < limit/leastShare {
		return 0, ""
	}
	used = max(used, logBytes) // not every system reports the usage
	return (used + waiting) * 100 / limit, fmt.Sprintf("%s: the process and its pending deliveries need %d of %d MiB; %s",
		MemoryFull, (used+waiting)>>20, limit>>20, MemoryRemedy)
}

// ForgetWaiting tells a store in memory that all waiting messages were canceled.
func (s *Store) ForgetWaiting() {
	s.waitingBytes.Store(0)
	s.clean.Wake()
}

// deliveryBytes returns what the delivery of the waiting messages will add.
func (s *Store) deliveryBytes() int64 {
	waiting := min(s.waitingBytes.Load(), s.LogEnd()-s.MinCommitLogOffset())
	if waiting == 0 || s.opts.FarBytes == nil {
		return waiting
	}
	return waiting + farCopies*min(s.opts.FarBytes(), waiting)
}

// measureMemory reports whether an internal record fits, and rejects clients' records in time. Caller holds mu.
func (s *Store) measureMemory(internal bool) (fits bool) {
	if s.opts.MemoryUse == nil {
		s.measureAt = math.MaxInt64
		return true
	}
	percent, why := s.memoryUse(s.deliveryBytes())
	if percent >= clientsPercent {
		s.setFull(why, 0)
	} else if percent >= collectPercent {
		s.clean.Wake()
	}
	if used, _ := s.memoryUse(0); used >= allPercent {
		if internal {
			s.heldBack.Store(&why)
		}
		return false
	}
	s.heldBack.Store(nil)
	_, limit := s.opts.MemoryUse()
	s.measureAt = s.commitLog.end.Load() + limit/measuresPerLimit
	return true
}

// HeldBack returns why a store in memory has rejected the latest due message, or "".
func (s *Store) HeldBack() string {
	if why := s.heldBack.Load(); why != nil {
		return *why
	}
	return ""
}

// memoryShortage frees what it can, and returns why clients' records are rejected, or "".
func (s *Store) memoryShortage() string {
	if s.opts.MemoryUse == nil {
		return ""
	}
	if percent, _ := s.memoryUse(s.deliveryBytes()); percent >= collectPercent {
		debug.FreeOSMemory()
	}
	if percent, why := s.memoryUse(s.deliveryBytes()); percent >= clientsPercent {
		return why
	}
	return ""
}
