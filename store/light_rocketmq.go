package store

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"path"
	"sync"

	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store/region"
)

// LightBounds are the first offset of a light queue, and the one after its last.
type LightBounds struct{ Min, Max int64 }

// topicsFile is the broker's table of topics.
const topicsFile = "config/topics.json"

// takeFiledLight takes RocketMQ's light queues out of the loaded queues. A topic may be named like a light queue; that topic
// is in the table of topics, or its last unit leads to a record of the same topic.
func (s *Store) takeFiledLight() error {
	t := s.queues
	topics := sync.OnceValues(s.topicsWithLightNames)
	for _, q := range t.all() {
		if !lightname.Is(q.topic) || q.queueID != 0 {
			continue
		}
		table, err := topics()
		if err != nil {
			return err
		}
		u, ok := q.Unit(q.Max() - 1)
		if bytes.Contains(table, []byte(`"`+q.topic+`"`)) || (ok && s.leadsTo(q, q.Max()-1, u)) {
			continue
		}
		s.light.found.filed = append(s.light.found.filed, q)
		t.unlist(q)
		if len(t.topics[q.topic]) == 0 {
			delete(t.topics, q.topic)
		}
		t.stale = true
	}
	return nil
}

// topicsWithLightNames returns the table of topics, or nil if no name in it begins like a light queue.
func (s *Store) topicsWithLightNames() ([]byte, error) {
	table, err := s.fs.ReadFile(topicsFile)
	if err != nil && !errors.Is(err, region.ErrNotExist) {
		return nil, err
	}
	if !bytes.Contains(table, []byte(`"`+lightname.Prefix)) {
		return nil, nil
	}
	return table, nil
}

// foreignLightBounds returns the light queues that another program has left, or nil if the store's own count.
func (s *Store) foreignLightBounds() (map[string]LightBounds, error) {
	found := &s.light.found
	if s.opts.LightQueues != nil || len(found.filed) == 0 || (s.meta.Light != nil && !found.foreign) {
		return s.opts.LightQueues, nil
	}
	found.surplus = make(map[string]int64)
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
			if surplus := l.found.surplus; surplus != nil {
				surplus[name] = max(surplus[name], b.Max-e.max)
			}
			e.max = b.Max
		case b.Min <= e.min:
			continue
		}
		e.min = min(max(e.min, b.Min), e.max)
		l.putRow([]byte(name), e, s.LogEnd())
		err = errors.Join(err, l.keepUp(1))
	}
	if n := len(l.found.surplus); n > 0 {
		s.opts.Log.WithField("queues", n).
			Warn("RocketMQ put dead letters into light queues; they are omitted, " +
				"and a group that has partly consumed such a queue may receive duplicates")
	}
	return err
}

// noteDeadLetter counts a record that RocketMQ's file queues have taken without giving it an offset.
func (f *lightFindings) noteDeadLetter(v *message.View) {
	if f.surplus == nil || !topicname.IsDeadLetter(v.Topic) {
		return
	}
	for _, p := range appendLightPlaces(nil, v.Properties) {
		f.surplus[string(p.name)]++
	}
}

// LightOffsetFromRocketMQ returns where a group goes on that had an offset in a light queue which this Open has taken over.
// Dead letters have taken places in RocketMQ's files, so a group that is not at the end moves back by their number.
func (s *Store) LightOffsetFromRocketMQ(name string, offset int64) int64 {
	q, exists := s.Light(name)
	if !exists || offset >= q.Max {
		return offset
	}
	return max(0, offset-s.light.found.surplus[name])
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
