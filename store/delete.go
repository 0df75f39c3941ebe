package store

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/internal/model/lightname"
)

// Deletions maps a deleted topic to the log end at its deletion; its records below that offset are void. A replica
// that learns of a deletion from a queue's restart uses the key "topic/queue".
type Deletions map[string]int64

// Below returns the log offset below which a queue's records are void.
func (d Deletions) Below(topic string, queueID int32) int64 {
	if len(d) == 0 {
		return 0
	}
	return max(d[topic], d[queueKey(topic, queueID)])
}

func (d *Deletions) add(key string, offset int64) {
	if *d == nil {
		*d = make(Deletions)
	}
	(*d)[key] = offset
}

func queueKey(topic string, queueID int32) string { return topic + "/" + strconv.Itoa(int(queueID)) }

func deletedTopic(key string) string {
	topic, _, _ := strings.Cut(key, "/")
	return topic
}

// Deletions returns the deleted topics whose records are still in the log.
func (s *Store) Deletions() Deletions {
	s.flushMu.Lock()
	defer s.flushMu.Unlock()
	topics := maps.Clone(s.meta.Deleted)
	maps.DeleteFunc(topics, func(key string, _ int64) bool { return deletedTopic(key) != key })
	return topics
}

// DeleteTopic removes a topic's queues and lite topics, or a light queue; the records stay in the log. It first saves the log end, so that recovery
// does not restore the queues, and refuses the topic's puts until that is durable.
func (s *Store) DeleteTopic(topic string) error {
	if err := s.deleteLightOf(topic, math.MaxInt64); err != nil {
		return err
	}
	if lightname.Is(topic) && len(s.queues.of(topic)) == 0 {
		return nil
	}
	if !validName(topic) {
		return fmt.Errorf("store: %q is not a valid topic name", topic)
	}
	s.changeMu.Lock()
	defer s.changeMu.Unlock()
	// Only a cut undoes a deletion, so a power cut must not take the record that tells the replicas of it.
	if s.replicas.Load() != nil && s.breakOnError(s.commitLog.sync(s.LogEnd())) {
		return s.Writable()
	}
	return s.deleteQueues(deletion{topic: topic, whole: true})
}

// A deletion removes queues of a topic.
type deletion struct {
	topic  string
	queues []*ConsumeQueue
	whole  bool  // it voids the records of all queues of the topic
	below  int64 // the void records lie below this log offset; 0 means the log's end, and with whole all queues
}

// deleteQueues carries out a deletion. Caller holds changeMu.
func (s *Store) deleteQueues(d deletion) error {
	topic := d.topic
	queues, err := s.detach(d)
	if err != nil {
		return err
	}
	below := min(cmp.Or(d.below, math.MaxInt64), s.commitLog.min())
	if rule, ok := s.RuleOf(topic); d.whole && ok && rule.Below < below {
		// The log remembers the deletion only for its own records.
		s.logRulesError(s.Hide(map[string]int64{topic: below}))
	}
	for _, q := range queues {
		if failed := s.queues.erase(q); failed != nil {
			err = errors.Join(err, failed)
		}
	}
	if err != nil {
		return fmt.Errorf("store: delete topic %s: %w", topic, err)
	}
	return s.eraseTopic(topic)
}

// detach saves the deletion and removes the queues from the table. Later puts create new queues.
func (s *Store) detach(d deletion) ([]*ConsumeQueue, error) {
	s.flushMu.Lock()
	defer s.flushMu.Unlock()
	if d.whole && d.below == 0 {
		d.queues = s.queues.of(d.topic)
	}
	topic, queues := d.topic, d.queues
	before := s.meta
	before.Deleted, before.DeletedBefore = maps.Clone(s.meta.Deleted), maps.Clone(s.meta.DeletedBefore)
	if err := s.markDeleting(d); err != nil {
		return nil, err
	}
	err := s.saveMeta()
	s.queues.tails.writeMu.Lock()
	defer s.queues.tails.writeMu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		s.meta.Deleted, s.meta.queueTotals = before.Deleted, before.queueTotals
		s.meta.DeletedBefore = before.DeletedBefore
		for _, q := range queues {
			q.leaving = false
		}
		return nil, err
	}
	s.queues.detach(topic, queues)
	return queues, nil
}

// markDeleting makes the queues refuse puts and updates meta. Caller holds flushMu.
func (s *Store) markDeleting(d deletion) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return errClosed
	}
	below := cmp.Or(d.below, s.MaxCommitLogOffset())
	if d.whole {
		s.meta.addDeletion(d.topic, below, s.replica || s.replicas.Load() != nil)
	}
	for _, q := range d.queues {
		if !d.whole {
			s.meta.addDeletion(queueKey(d.topic, q.queueID), below, false)
		}
		q.leaving = true
		s.meta.queueTotals.remove(q, q.counted)
	}
	return nil
}

// eraseTopic removes the directory of a topic whose queues are erased, unless it holds other queues.
func (s *Store) eraseTopic(topic string) error {
	// Only a queue in the table creates files, and puts add theirs under the append lock.
	s.mu.Lock()
	dir, err := s.queues.removeUnusedDir(topic)
	s.mu.Unlock()
	if err != nil {
		return fmt.Errorf("store: delete topic %s: %w", topic, err)
	}
	return errors.Join(s.fs.SyncDir(dir), s.fs.SyncDir(ConsumeQueueDir))
}

// detach removes a topic's queues from the table; erase removes their files. Caller holds Store.mu, so no put is
// running.
func (t *queueTable) detach(topic string, queues []*ConsumeQueue) {
	t.mu.Lock()
	defer t.mu.Unlock()
	left := t.detached[topic]
	if left == nil {
		left = make(map[int32]*ConsumeQueue, len(queues))
		t.detached[topic] = left
	}
	for _, q := range queues {
		q.detach()
		left[q.queueID] = q
		t.unlist(q)
		t.stale = true
	}
	if len(t.topics[topic]) == 0 {
		delete(t.topics, topic)
	}
}

// erase removes a detached queue's files.
func (t *queueTable) erase(q *ConsumeQueue) error {
	if err := q.erase(); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	left := t.detached[q.topic]
	delete(left, q.queueID)
	if len(left) == 0 {
		delete(t.detached, q.topic)
	}
	return nil
}

// removeUnusedDir returns a topic's directory, and removes it unless a queue is left in it, even a detached one.
func (t *queueTable) removeUnusedDir(topic string) (path string, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	dir := t.dirs.of(topic)
	path = ConsumeQueueDir + "/" + dir
	for _, user := range t.dirs.sharing(dir) {
		if len(t.topics[user]) > 0 || len(t.detached[user]) > 0 {
			return path, nil
		}
	}
	if err := t.fs.Remove(path); err != nil {
		return path, err
	}
	t.dirs.forget(dir)
	return path, nil
}

// hasDetached reports whether files of a topic's deleted queues still exist.
func (t *queueTable) hasDetached(topic string) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.detached[topic]) > 0
}

// detach empties the queue permanently. Its files stay mapped.
func (q *ConsumeQueue) detach() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.gone {
		return
	}
	q.gone = true
	q.left = *q.files.Load()
	q.max.Store(q.min.Load())
	q.files.Store(noFiles)
	q.freeTail()
	if q.direct {
		q.table.tails.direct.Add(1)
	}
}

// erase removes the files of a detached queue, once.
func (q *ConsumeQueue) erase() error {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.discardLeft()
	if q.erased {
		return nil
	}
	if err := q.table.fs.Remove(q.dir); err != nil {
		return err
	}
	q.erased = true
	return nil
}

// discardLeft unmaps the files of a detached queue. Caller holds mu.
func (q *ConsumeQueue) discardLeft() {
	for _, f := range q.left {
		f.discard()
	}
	q.left = nil
}

// eraseEarlier removes the files of a deleted queue of the same name before this one creates its first. Only the
// queue's writer calls it.
func (q *ConsumeQueue) eraseEarlier() error {
	if q.earlier == nil {
		return nil
	}
	if err := q.earlier.erase(); err != nil {
		return err
	}
	q.earlier = nil
	return nil
}
