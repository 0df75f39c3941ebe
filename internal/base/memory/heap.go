package memory

import (
	"runtime/metrics"
	"strings"
	"time"
)

// usable returns the part of the limit that the process can fill. A resource limit also counts the gaps of the heap and
// all that it ever spanned, because Go unmaps nothing. Large requests make that span twice the heap.
func (l Limit) usable() int64 {
	if strings.HasPrefix(l.Source, "RLIMIT") {
		return l.Bytes / 2
	}
	return l.Bytes
}

// HeapBytes returns the soft limit of Go's heap. It leaves room for what is allocated during a collection.
func (l Limit) HeapBytes() int64 { return l.usable() / 100 * 60 }

// heapWatch tells whether the process is past its soft limit. What a holding gives back stays in memory until the
// garbage collector finds it, and a busy collector falls behind.
type heapWatch struct {
	limit  int64
	looked time.Time
	over   bool
}

// lookEvery is how long an answer of the runtime is used.
const lookEvery = time.Millisecond

func (w *heapWatch) strained() bool {
	if now := time.Now(); now.Sub(w.looked) > lookEvery {
		samples := []metrics.Sample{
			{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
		}
		metrics.Read(samples)
		inUse := samples[0].Value.Uint64() - samples[1].Value.Uint64() - samples[2].Value.Uint64()
		w.looked, w.over = now, int64(inUse) > w.limit
	}
	return w.over
}
