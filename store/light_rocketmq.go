package store

import (
	"errors"
	"fmt"
	"math"
	"path"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/internal/lightname"
)

// LightBounds are the first offset of a light queue, and the one after its last.
type LightBounds struct{ Min, Max int64 }

// adoptedIndex marks the lightID of a queue that has no record in the log. No record has so many names.
const adoptedIndex = 1 << 15

// takeFiledLight takes RocketMQ's light queues out of the loaded queues. A topic may have such a name too; its last unit
// then leads to a record of its own.
func (s *Store) takeFiledLight() {
	t := s.queues
	for _, q := range t.all() {
		if !lightname.Is(q.topic) || q.queueID != 0 {
			continue
		}
		if u, ok := q.Unit(q.Max() - 1); ok && s.leadsTo(q, q.Max()-1, u) {
			continue
		}
		s.light.found.filed = append(s.light.found.filed, q)
		delete(t.topics[q.topic], 0)
		if len(t.topics[q.topic]) == 0 {
			delete(t.topics, q.topic)
		}
		t.stale = true
	}
}

// foreignLightBounds returns the light queues that another program has left, or nil if the store's own count.
func (s *Store) foreignLightBounds() (map[string]LightBounds, error) {
	found := &s.light.found
	if s.opts.LightQueues != nil || len(found.filed) == 0 || (s.meta.Light != nil && !found.foreign) {
		return s.opts.LightQueues, nil
	}
	bounds := make(map[string]LightBounds, len(found.filed))
	for _, q := range found.filed {
		end, err := q.below(q.Max(), s.LogEnd())
		if err != nil {
			return nil, err
		}
		bounds[q.topic] = LightBounds{Max: end}
	}
	return bounds, nil
}

// adoptLight builds the light queues from the log and keeps those that another program had. A record is at the offset that
// its property names, as consumers expect. RocketMQ's file queues may be longer, because dead letters enter them.
func (s *Store) adoptLight(bounds map[string]LightBounds, clean bool) error {
	l := &s.light
	if err := s.rebuildLight(nil); err != nil {
		return err
	}
	// After a crash, RocketMQ may not have come to the newest queues.
	listedBelow := int64(math.MaxInt64)
	if !clean && s.opts.LightQueues == nil {
		listedBelow = l.found.durable
	}
	err := s.eachLightRow("", func(name []byte, row lightRow) bool {
		if _, listed := bounds[string(name)]; !listed && row.last < listedBelow {
			l.remove(name, hashOfBytes(name))
		}
		return true
	})
	var empty int64
	for name, b := range bounds {
		e := l.entries.find(hashOfName(name))
		switch {
		case e == nil && b.Max == 0:
			continue
		case e == nil:
			e = l.add([]byte(name), hashOfName(name), lightEntry{
				born: empty / adoptedIndex, min: b.Max, max: b.Max, oldest: noFile, storedAndIndex: adoptedIndex + empty%adoptedIndex,
			})
			e.setStored(s.opts.Clock.NowMillis())
			empty++
		case b.Max > e.max:
			s.opts.Log.WithFields(logrus.Fields{"queue": name, "records": e.max, "units": b.Max}).
				Warn("a light queue had more units than its records name, as after a dead letter; a group that is inside it may skip as many messages")
			e.max = b.Max
		case b.Min <= e.min:
			continue
		}
		e.min = min(max(e.min, b.Min), e.max)
		l.putRow([]byte(name), e, s.LogEnd())
		err = errors.Join(err, l.keepUp())
	}
	return err
}

// removeFiledLight removes RocketMQ's directories of light queues, which would fall behind. The table must be saved.
func (s *Store) removeFiledLight() error {
	filed := s.light.found.filed
	s.light.found.filed = nil
	for _, q := range filed {
		q.close()
		dir := q.dir
		if len(s.queues.dirs.sharing(path.Base(path.Dir(dir)))) <= 1 && len(s.queues.of(q.topic)) == 0 {
			dir = path.Dir(dir)
		}
		if err := s.fs.Remove(dir); err != nil {
			return fmt.Errorf("store: remove RocketMQ's light queue: %w", err)
		}
	}
	if len(filed) == 0 {
		return nil
	}
	return s.fs.SyncAll()
}
