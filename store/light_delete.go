package store

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/message"
)

// deletionBytes bounds the names in one record, and so the time for which it holds the append lock.
const deletionBytes = 16 << 10

// DeleteLight deletes those of the named light queues whose LastStored is not after idleSince. A send comes either
// before the deletion and counts for LastStored, or after it and begins a new queue. The deletion is a record in the log.
// After an error, the returned queues are deleted unless a crash or a failover takes that record away.
func (s *Store) DeleteLight(names []string, idleSince int64) (deleted []string, err error) {
	var last Results
	for len(names) > 0 && err == nil {
		n := 0
		for size := int64(0); n < len(names) && size < min(deletionBytes, s.commitLog.fileSize/4); n++ {
			size += int64(len(names[n]) + 1)
		}
		var chosen []string
		var done Results
		chosen, done, err = s.putDeletion(names[:n], idleSince)
		deleted, names = append(deleted, chosen...), names[n:]
		if done != nil {
			last = done
		}
		if len(chosen) > 0 && s.light.table.Load() != nil {
			_ = s.light.keepUp(2 * len(chosen)) // the deletion needs no file, and the next checkpoint reports a failure
		}
	}
	if len(deleted) > 0 {
		err = errors.Join(err, s.awaitDeletion(last))
	}
	if err != nil {
		return deleted, fmt.Errorf("store: delete light queues: %w", err)
	}
	return deleted, nil
}

// putDeletion appends one record that deletes the idle ones among some queues. done is nil unless the record waits.
func (s *Store) putDeletion(names []string, idleSince int64) (chosen []string, done Results, err error) {
	rec := &message.Record{Topic: message.TopicLightDeletions, Internal: true, Light: true, BornHost: s.opts.StoreHost}
	rec.BornTimestamp = clock.WallMillis(s.opts.Clock)
	s.fillHost(rec)
	done = make(Results, 1)
	var result PutResult
	chosen = s.appendDeletion(rec, names, idleSince, done, &result)
	switch {
	case !result.OK():
		return nil, nil, refusalOf(result)
	case len(chosen) == 0:
		return nil, nil, nil
	case !s.afterPut(result.CommitLogOffset):
		return chosen, done, nil
	}
	s.notifyLight(unitOfRecord(rec))
	return chosen, nil, nil
}

func refusalOf(result PutResult) error {
	if result.Reason == "" {
		return fmt.Errorf("the log rejected the record (status %d)", result.Status)
	}
	return errors.New(result.Reason)
}

func (s *Store) appendDeletion(rec *message.Record, names []string, idleSince int64, done Completion, result *PutResult) []string {
	s.mu.Lock()
	defer s.unlock(result)
	chosen := s.light.idle(names, idleSince)
	if len(chosen) == 0 {
		return nil
	}
	rec.Body = []byte(strings.Join(chosen, ","))
	rec.Checksum = s.opts.AppendPropCRC
	queue, buf, at, status := s.beginPut(s.queues.findOrCreate(rec.Topic, 0), message.EncodedLen(rec), 1, true)
	if status != PutOK {
		*result = s.refused(status)
		return nil
	}
	s.light.markDeleted(chosen, at)
	var header message.Header
	header.Prepare(rec)
	unit := s.append(buf, at, &header, rec, queue)
	*result = resultOf(rec, unit.Size)
	s.publish(queue, rec, unit)
	s.awaitCommit(done, *result, false) // it times out like a client's
	return chosen
}

// idle returns the queues that exist and are idle, with the unpublished records counted.
func (l *lightQueues) idle(names []string, idleSince int64) (chosen []string) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	seen := make(map[lightHash]bool, len(names))
	for _, name := range names {
		hash := hashOfName(name)
		ahead, exists := l.ahead[hash]
		if e := l.entries.find(hash); e != nil && !exists {
			ahead.stored, exists = e.stored(), true
		}
		if exists && !ahead.deleted && ahead.stored <= idleSince && !seen[hash] {
			seen[hash] = true
			chosen = append(chosen, name)
		}
	}
	return chosen
}

// markDeleted lets the records after a log offset begin the queues anew.
func (l *lightQueues) markDeleted(names []string, at int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range names {
		l.ahead[hashOfName(name)] = lightAhead{name: name, at: at, deleted: true}
	}
}

// awaitDeletion waits until the appended deletions are durable and, if the last one waits, published.
func (s *Store) awaitDeletion(last Results) error {
	if s.Writable() != nil || s.breakOnError(s.commitLog.sync(s.LogEnd())) {
		return s.Writable()
	}
	if last == nil || !s.started.Load() {
		return nil
	}
	switch result := <-last; {
	case result.Status == PutOK:
		return nil
	case result.OK():
		return errors.New("the disk or a slave has not confirmed the deletion in time")
	default:
		return refusalOf(result)
	}
}

// deleteLightOf deletes the light queue that a topic names, or the lite topics of a parent, as far as they were born
// below a log offset. A slave leaves that to its master's record.
func (s *Store) deleteLightOf(topic string, below int64) error {
	if s.Following() {
		return nil
	}
	if lightname.Is(topic) {
		if q, _ := s.Light(topic); q.Born >= below {
			return nil
		}
		_, err := s.DeleteLight([]string{topic}, math.MaxInt64)
		return err
	}
	const page = 1 << 15
	prefix := lightname.PrefixOf(topic)
	var names []string
	if below == math.MaxInt64 {
		names = s.light.unpublished(prefix)
	}
	var failed error
	err := s.EachLight(prefix, "", func(name string, q LightQueue) bool {
		if q.Born < below {
			names = append(names, name)
		}
		if len(names) >= page {
			_, failed = s.DeleteLight(names, math.MaxInt64)
			names = nil
		}
		return failed == nil
	})
	if failed == nil {
		_, failed = s.DeleteLight(names, math.MaxInt64)
	}
	return errors.Join(err, failed)
}

// unpublished returns the names with a prefix that unpublished records have.
func (l *lightQueues) unpublished(prefix string) (names []string) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for _, ahead := range l.ahead {
		if strings.HasPrefix(ahead.name, prefix) {
			names = append(names, ahead.name)
		}
	}
	return names
}
