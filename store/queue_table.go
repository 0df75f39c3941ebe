package store

import (
	"sort"
	"strings"
	"sync"

	"github.com/wheelmq/wheelmq/internal/queuedir"
	"github.com/wheelmq/wheelmq/store/region"
)

// queueTable holds every ConsumeQueue by topic and number.
type queueTable struct {
	fs       region.FS
	budget   *mapBudget
	fileSize int

	mu       sync.RWMutex // guards the fields below
	topics   map[string]map[int32]*ConsumeQueue
	detached map[string]map[int32]*ConsumeQueue // deleted queues whose files still exist
	dirs     topicDirs
}

func newQueueTable(fs region.FS, b *mapBudget, fileSize int, letters letterCase) *queueTable {
	return &queueTable{
		fs: fs, budget: b, fileSize: fileSize, dirs: topicDirs{letterCase: letters},
		topics: make(map[string]map[int32]*ConsumeQueue), detached: make(map[string]map[int32]*ConsumeQueue),
	}
}

// find returns a queue that exists, or nil.
func (t *queueTable) find(topic []byte, queueID int32) *ConsumeQueue {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.topics[string(topic)][queueID]
}

// findOrCreate returns a queue, creating it if needed.
func (t *queueTable) findOrCreate(topic string, queueID int32) *ConsumeQueue {
	t.mu.RLock()
	q := t.topics[topic][queueID]
	t.mu.RUnlock()
	if q != nil {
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
		q = newConsumeQueue(t.fs, t.budget, ConsumeQueueDir+"/"+topicDir+"/"+name, topic, queueID, t.fileSize)
		q.earlier = t.detached[topic][queueID]
		queues[queueID] = q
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

// all returns every queue, ordered.
func (t *queueTable) all() []*ConsumeQueue {
	t.mu.RLock()
	defer t.mu.RUnlock()
	names := make([]string, 0, len(t.topics))
	for name := range t.topics {
		names = append(names, name)
	}
	sort.Strings(names)
	var list []*ConsumeQueue
	for _, name := range names {
		list = append(list, ordered(t.topics[name])...)
	}
	return list
}

// load opens the queues on disk. known is their file size; 0 takes it from the first file.
func (t *queueTable) load(clean bool, known int64, progress *progress) error {
	topics, err := t.fs.List(ConsumeQueueDir)
	if err != nil {
		return err
	}
	progress.begin(stepLoad, int64(len(topics)))
	for i, topic := range topics {
		progress.update(int64(i))
		ids, err := t.fs.List(ConsumeQueueDir + "/" + topic.Name)
		if err != nil {
			return err
		}
		if t.dirs.letterCase != caseMatters {
			// Even an empty directory decides how the disk spells the topic.
			t.dirs.use(topic.Name, topic.Name)
		}
		for _, id := range ids {
			name, queueID, ok := queuedir.Parse(topic.Name, id.Name)
			if !ok || !id.Dir {
				continue
			}
			t.mu.Lock()
			q := t.add(name, queueID, topic.Name, id.Name)
			t.mu.Unlock()
			if err := q.load(clean, known); err != nil {
				return err
			}
			// New queues get the store's existing file size.
			t.fileSize = int(q.fileSize)
		}
	}
	return nil
}

// manyDirty is the number of dirty queues from which one syncfs beats a disk cache flush per file.
const manyDirty = 128

// sync makes all published units durable.
func (t *queueTable) sync() error {
	var dirty []*ConsumeQueue
	for _, q := range t.all() {
		if q.dirty.Load() {
			dirty = append(dirty, q)
		}
	}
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
	published := make([]int64, len(dirty))
	for i, q := range dirty {
		q.dirty.Store(false)
		published[i] = q.Max()
	}
	if err := t.fs.SyncAll(); err != nil {
		for _, q := range dirty {
			q.dirty.Store(true)
		}
		return err
	}
	for i, q := range dirty {
		q.markSynced(published[i])
	}
	return nil
}
