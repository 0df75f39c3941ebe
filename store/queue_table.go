package store

import (
	"maps"
	"slices"
	"sort"
	"strings"
	"sync"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/disk/queuedir"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/store/region"
)

// queueTable holds every ConsumeQueue by topic and number.
type queueTable struct {
	fs       region.FS
	budget   *mapBudget
	fileSize int
	tails    queueTails
	dirty    queueList // the queues whose flag of that name is set

	// Store.flushMu guards these two.
	uncounted []*ConsumeQueue // the queues with durable units that the last checkpoint did not count
	counted   bool            // the meta file's totals are those of the queues

	mu       sync.RWMutex // guards the fields below
	topics   map[string]map[int32]*ConsumeQueue
	detached map[string]map[int32]*ConsumeQueue // deleted queues whose files still exist
	dirs     topicDirs
	queues   []*ConsumeQueue // those in topics and, if stale, detached ones
	stale    bool
}

func newQueueTable(fs region.FS, b *mapBudget, fileSize int, letters letterCase) *queueTable {
	t := &queueTable{
		fs: fs, budget: b, fileSize: fileSize, dirs: topicDirs{letterCase: letters},
		topics: make(map[string]map[int32]*ConsumeQueue), detached: make(map[string]map[int32]*ConsumeQueue),
	}
	t.tails.wake = tasks.NewSignal()
	t.tails.direct.Store(int64(min(maxDirectQueues, b.limit/2)))
	return t
}

// find returns a queue that exists, or nil.
func (t *queueTable) find(topic []byte, queueID int32) *ConsumeQueue {
	t.mu.RLock()
	q := t.topics[string(topic)][queueID]
	t.mu.RUnlock()
	return q
}

// FindQueues is Queue for the IDs from first on, as many as fill dst.
func (s *Store) FindQueues(topic []byte, first int32, dst []*ConsumeQueue) {
	s.queues.mu.RLock()
	queues := s.queues.topics[string(topic)]
	for i := range dst {
		dst[i] = queues[first+int32(i)]
	}
	s.queues.mu.RUnlock()
	if lightname.Is(topic) && len(dst) > 0 {
		dst[0] = s.Queue(topic, first)
	}
}

// Listed reports whether Store.Queue would return q again. It is false for nil, for a deleted queue and for a light queue.
func (q *ConsumeQueue) Listed() bool { return q != nil && q.listed.Load() }

// unlist takes a queue out of its topic. Caller holds mu.
func (t *queueTable) unlist(q *ConsumeQueue) {
	q.listed.Store(false)
	delete(t.topics[q.topic], q.queueID)
}

// lookUp is find for a string.
func (t *queueTable) lookUp(topic string, queueID int32) *ConsumeQueue {
	t.mu.RLock()
	q := t.topics[topic][queueID]
	t.mu.RUnlock()
	return q
}

// findOrCreate returns a queue, creating it if needed.
func (t *queueTable) findOrCreate(topic string, queueID int32) *ConsumeQueue {
	if q := t.lookUp(topic, queueID); q != nil {
		return q
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	// The caller's topic may alias a frame's buffer.
	topic = strings.Clone(topic)
	dir := t.dirs.of(topic)
	return t.add(topic, queueID, dir, queuedir.Name(dir, topic, queueID))
}

// add returns a queue, creating it in topicDir/name if needed. Caller holds mu.
func (t *queueTable) add(topic string, queueID int32, topicDir, name string) *ConsumeQueue {
	queues := t.topics[topic]
	if queues == nil {
		queues = make(map[int32]*ConsumeQueue)
		t.topics[topic] = queues
	}
	q := queues[queueID]
	if q == nil {
		t.dirs.use(topic, topicDir)
		q = newConsumeQueue(t, ConsumeQueueDir+"/"+topicDir+"/"+name, topic, queueID)
		q.earlier = t.detached[topic][queueID]
		q.listed.Store(!lightname.Is(topic))
		queues[queueID] = q
		t.queues = append(t.queues, q)
	}
	return q
}

// of returns a topic's queues, by number.
func (t *queueTable) of(topic string) []*ConsumeQueue {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return ordered(t.topics[topic])
}

func ordered(queues map[int32]*ConsumeQueue) []*ConsumeQueue {
	list := make([]*ConsumeQueue, 0, len(queues))
	for _, q := range queues {
		list = append(list, q)
	}
	sort.Slice(list, func(i, j int) bool { return list[i].queueID < list[j].queueID })
	return list
}

// all returns every queue, in the order of their creation. The caller must not change the slice.
func (t *queueTable) all() []*ConsumeQueue {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stale {
		t.stale = false
		t.queues = slices.DeleteFunc(slices.Clone(t.queues), func(q *ConsumeQueue) bool { return t.topics[q.topic][q.queueID] != q })
	}
	return t.queues
}

// topicNames returns the sorted topics that have queues.
func (t *queueTable) topicNames() []string {
	t.mu.RLock()
	names := slices.Collect(maps.Keys(t.topics))
	t.mu.RUnlock()
	slices.Sort(names)
	return names
}

// manyDirty is the number of dirty queues from which one syncfs beats a disk cache flush per file.
const manyDirty = 128

// sync makes all units in the files durable. Caller holds Store.flushMu.
func (t *queueTable) sync() error {
	dirty := t.dirty.take()
	if err := t.syncQueues(dirty); err != nil {
		for _, q := range dirty {
			q.dirty.Store(true)
		}
		t.dirty.add(dirty...)
		return err
	}
	for _, q := range dirty {
		if !q.uncounted {
			q.uncounted = true
			t.uncounted = append(t.uncounted, q)
		}
	}
	return nil
}

func (t *queueTable) syncQueues(dirty []*ConsumeQueue) error {
	if len(dirty) >= manyDirty {
		return t.syncAll(dirty)
	}
	for _, q := range dirty {
		if err := q.sync(); err != nil {
			return err
		}
	}
	return nil
}

func (t *queueTable) syncAll(dirty []*ConsumeQueue) error {
	filed := make([]int64, len(dirty))
	for i, q := range dirty {
		q.dirty.Store(false)
		filed[i] = q.filed()
	}
	if err := t.fs.SyncAll(); err != nil {
		return err
	}
	for i, q := range dirty {
		q.markSynced(filed[i])
	}
	return nil
}
