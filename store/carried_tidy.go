package store

import (
	"errors"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/disk/carried"
	"github.com/wheelmq/wheelmq/store/region"
)

const (
	// reviewsPerRound bounds the carried files that a round of retention opens while the disk has room.
	reviewsPerRound = 64
	// A file is written anew when this part of it is hidden.
	hiddenPart = 4
	// Among more than fewCarried files, one is not written anew for a topic that is expiring out of it: its rest follows soon.
	fewCarried = 16
)

// tidyCarried frees the space of hidden records and keeps the files few. With all, it looks at every file.
func (s *Store) tidyCarried(all bool) {
	c := &s.carried
	s.logRulesError(s.editRules(func(*savedRules) {}))
	if version := s.RulesVersion(); version != c.reviewed {
		c.reviewed, c.unreviewed = version, len(c.list())
	}
	before, _ := s.Carried()
	freed := false
	for n := 0; c.unreviewed > 0 && (all || n < reviewsPerRound) && len(c.list()) > 0 && !s.closing(); n++ {
		if len(c.from(c.reviewAt)) == 0 {
			c.reviewAt = 0
		}
		f := c.from(c.reviewAt)[0]
		c.reviewAt = f.id.To
		c.unreviewed--
		hidden, err := s.mostlyHidden(f, before <= fewCarried)
		if hidden {
			err = s.rewriteCarried(f)
			freed = true
		}
		if !errors.Is(err, ErrRepairing) {
			s.logCarriedError(err)
		}
	}
	for _, f := range c.list() {
		if f.broken.Load() {
			s.logCarriedError(s.rewriteCarried(f))
		}
	}
	s.logCarriedError(s.mergeCarried())
	if freed {
		s.logCarriedError(s.deleteQueueHeads())
		s.checkpointDeletion()
	}
}

// mostlyHidden reports whether writing a file anew is worth it.
func (s *Store) mostlyHidden(f *carriedFile, expiring bool) (worth bool, err error) {
	defer CatchFault(&err)
	if f.id.To > s.commitLog.min() {
		return false, nil // its log file is still there
	}
	l, err := s.holdCarried(f)
	if err != nil {
		return false, err
	}
	defer f.drop()
	hidden, partly := int64(0), make(map[string]int64)
	for _, t := range l.Topics(f.b) {
		if keptFrom := s.KeptFrom(t.Name); t.Last < keptFrom {
			hidden += t.Bytes
		} else if t.First < keptFrom && expiring {
			partly[t.Name] = keptFrom
		}
	}
	if len(partly) > 0 {
		err = s.eachCarried(f, 0, func(topic string, offset int64, record []byte) bool {
			if offset < partly[topic] {
				hidden += int64(len(record))
			}
			return true
		})
	}
	return hidden*hiddenPart >= f.size-l.RecordsAt, err
}

// mergeCarried joins neighbours of about one size, so a record is copied once for each doubling of its file.
func (s *Store) mergeCarried() error {
	for i := 0; i+1 < len(s.carried.list()) && !s.DiskFull() && !s.closing(); i++ {
		older, newer := s.carried.list()[i], s.carried.list()[i+1]
		if older.size > 2*newer.size || older.size+newer.size > s.carriedFileSize() || newer.id.To > s.commitLog.min() {
			continue
		}
		if err := s.rewriteCarried(older, newer); err != nil {
			return err
		}
		i = max(i-2, -1)
	}
	return nil
}

// rewriteCarried replaces neighbouring files with one that lacks their hidden records.
func (s *Store) rewriteCarried(files ...*carriedFile) error {
	id := carried.Name{From: files[0].id.From, To: files[len(files)-1].id.To}
	var w carried.Builder
	for _, f := range files {
		id.Generation = max(id.Generation, f.id.Generation+1)
		err := s.eachIntact(f, func(topic string, offset int64, record []byte) bool {
			if offset >= s.KeptFrom(topic) {
				w.Add(topic, offset, record)
			}
			return true
		})
		if err != nil {
			return err
		}
	}
	written, err := s.writeCarried(id, &w)
	if err != nil {
		return err
	}
	return s.replaceCarried(files, written)
}

// carryOrTake is carry that a full disk wins against: it takes the oldest carried files until the new ones fit, and at
// last the records that were to be carried.
func (s *Store) carryOrTake(topics map[string]bool, from, to int64) error {
	for {
		err := s.carry(topics, from, to)
		if !errors.Is(err, region.ErrNoSpace) || !s.retention.Load().ForceEnabled {
			return err
		}
		if s.takeCarried() {
			continue
		}
		below := make(map[string]int64)
		for topic := range topics {
			below[topic] = to
		}
		s.take(below)
		return s.replaceCarried(s.carried.from(from), nil)
	}
}

// takeCarried deletes the oldest carried file for a full disk, and reports whether there was one.
func (s *Store) takeCarried() bool {
	files := s.carried.list()
	if len(files) == 0 || files[0].id.To > s.commitLog.min() {
		return false
	}
	below := make(map[string]int64)
	s.logCarriedError(s.eachIntact(files[0], func(topic string, offset int64, _ []byte) bool {
		below[topic] = offset + 1
		return true
	}))
	s.take(below)
	s.logCarriedError(errors.Join(s.replaceCarried(files[:1], nil), s.deleteQueueHeads()))
	return true
}

// Taken counts the messages that a full disk has deleted before their topic's time since Open.
func (s *Store) Taken() int64 { return s.rules.taken.Load() }

// take hides the records of topics below log offsets before their time, and says so.
func (s *Store) take(below map[string]int64) {
	s.beforeExpiry(ByDisk, below, 0)
	s.logRulesError(s.editRules(func(r *savedRules) {
		for topic, offset := range below {
			rule, messages, newest := r.of(topic), int64(0), int64(0)
			for _, q := range s.queues.of(topic) {
				end := q.Search(offset)
				stamp, _ := s.StoreTimestamp(q, end-1) // 0 if it loses nothing
				messages, newest = messages+end-q.Min(), max(newest, stamp)
			}
			rule.Below = max(rule.Below, offset)
			if messages > 0 {
				s.rules.taken.Add(messages)
				rule.Taken, rule.TakenAtMs = rule.Taken+messages, clock.WallMillis(s.opts.Clock)
				s.opts.Log.WithFields(logrus.Fields{"topic": topic, "messages": messages, "storedUntil": time.UnixMilli(newest).Format(time.RFC3339)}).
					Warn("deleted messages before their topic's reserve.time: the disk is too full")
			}
			r.Topics[topic] = rule
		}
	}))
}
