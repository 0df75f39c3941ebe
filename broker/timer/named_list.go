package timer

import (
	"context"
	"errors"
	"iter"
	"maps"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/clock"
)

// maxCounted is the number of names with a prefix at which a listing stops counting.
const maxCounted = 250_000

// NameQuery selects named timers. The zero value selects all.
type NameQuery struct {
	Topic, KeyPrefix string // an empty topic means all
	Recurring        bool   // only series
	// The page begins after this topic and key.
	AfterTopic, AfterKey string
	Limit                int // 0 means no limit
}

// NamePage is a page of named timers, sorted by topic and key.
type NamePage struct {
	Timers []Named
	More   bool  // another page follows
	Total  int64 // on all pages
	Capped bool  // more than Total keys have the prefix
}

// ListNames returns a page of named timers. Its cost follows the size of the page, or with a prefix the number of keys
// that have it, up to 250,000.
func (s *Service) ListNames(ctx context.Context, q NameQuery) (page NamePage, err error) {
	debug.SetPanicOnFault(true)
	if s.opts.Enabled {
		s.enqueuer.enqueue(s.clock.NowMillis())
	}
	var from string
	if q.AfterTopic != "" {
		from = topicKey([]byte(q.AfterTopic), []byte(q.AfterKey)) + "\x00"
	}
	v, err := s.viewNames(q.Topic)
	if err != nil {
		return page, err
	}
	defer v.close()
	wallOffsetMs := clock.WallOffsetMillis(s.clock)
	err = v.eachMatch(&q, from, func(t *named) bool {
		page.More = q.Limit > 0 && len(page.Timers) == q.Limit
		if !page.More {
			page.Timers = append(page.Timers, s.describe(t, wallOffsetMs))
		}
		return !page.More && ctx.Err() == nil
	})
	switch {
	case err != nil:
	case from == "" && !page.More:
		page.Total = int64(len(page.Timers))
	case q.KeyPrefix == "":
		page.Total = v.total(q.Recurring)
	default:
		err = v.eachMatch(&q, "", func(*named) bool {
			page.Capped = page.Total == maxCounted
			if !page.Capped {
				page.Total++
			}
			return !page.Capped && ctx.Err() == nil
		})
	}
	return page, errors.Join(err, ctx.Err())
}

// Names yields a snapshot of the named timers whose key has a prefix, by topic and key. An empty topic means all. It
// ends early, with an error in the log, if their table cannot be read. ListNames returns that error.
func (s *Service) Names(topic, keyPrefix string) iter.Seq[Named] {
	return func(yield func(Named) bool) {
		debug.SetPanicOnFault(true)
		if s.opts.Enabled {
			s.enqueuer.enqueue(s.clock.NowMillis())
		}
		v, err := s.viewNames(topic)
		if err == nil {
			defer v.close()
			wallOffsetMs := clock.WallOffsetMillis(s.clock)
			err = v.eachMatch(&NameQuery{Topic: topic, KeyPrefix: keyPrefix}, "",
				func(t *named) bool { return yield(s.describe(t, wallOffsetMs)) })
		}
		if err != nil {
			s.log.WithError(err).Error("cannot list all timer keys")
		}
	}
}

// FindNamed returns the named timers with a key, sorted by topic. An empty topic means all, at one lookup for each
// topic that has names.
func (s *Service) FindNamed(topic, key string) (found []Named, err error) {
	debug.SetPanicOnFault(true)
	if s.opts.Enabled {
		s.enqueuer.enqueue(s.clock.NowMillis())
	}
	topics := []string{topic}
	if topic == "" {
		if topics, err = s.names.topics(); err != nil {
			return nil, err
		}
	}
	for _, topic := range topics {
		t, err := s.lookUp(topicKey([]byte(topic), []byte(key)))
		if err != nil {
			return nil, err
		}
		if t != nil {
			found = append(found, s.describe(t, clock.WallOffsetMillis(s.clock)))
		}
	}
	return found, nil
}

// lookUp returns the entry of a pending name, or nil. It takes the lock.
func (s *Service) lookUp(name string) (*named, error) {
	s.names.fetch(name)
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	if s.state.closed {
		return nil, errStopping
	}
	return s.names.pending(name)
}

// topics takes the lock and returns the sorted topics that have pending names.
func (n *names) topics() ([]string, error) {
	n.state.mu.Lock()
	defer n.state.mu.Unlock()
	return slices.Sorted(maps.Keys(n.table.Load().counts)), n.failure()
}

// nameView reads the pending names of one moment without the lock.
type nameView struct {
	rows      nameSnapshot
	counts    map[string]nameCount
	delivered deliveredSet
	scans     *fileScans
}

// viewNames takes the lock and calls view.
func (s *Service) viewNames(topic string) (*nameView, error) {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	return s.view(topic)
}

// view returns a view of a topic, or of all if it is "". The caller must close it.
func (s *Service) view(topic string) (*nameView, error) {
	t := s.names.table.Load()
	if s.state.closed {
		return nil, errStopping
	}
	if err := t.failure(); err != nil {
		return nil, err
	}
	v := &nameView{rows: t.snapshot(), delivered: s.state.delivered, scans: &s.scans}
	if topic == "" {
		v.counts = maps.Clone(t.counts)
	} else if c, ok := t.counts[topic]; ok {
		v.counts = map[string]nameCount{topic: c}
	}
	s.scans.reading.Add(1)
	return v, nil
}

func (v *nameView) close() {
	v.rows.Release()
	if v.rows.table.failure() != nil {
		v.scans.loop.Wake() // the loop rebuilds the table
	}
	v.scans.reading.Done()
}

func (v *nameView) total(recurring bool) (n int64) {
	for _, c := range v.counts {
		if recurring {
			n += c.series
		} else {
			n += c.names
		}
	}
	return n
}

// eachMatch visits the names that a query selects, from a name on.
func (v *nameView) eachMatch(q *NameQuery, from string, visit func(*named) bool) (err error) {
	kind := byte(rowName)
	if q.Recurring {
		kind = rowRule
	}
	more := true
	for _, topic := range slices.Sorted(maps.Keys(v.counts)) {
		prefix := topicKey([]byte(topic), []byte(q.KeyPrefix))
		switch {
		case !more || err != nil:
			return err
		case from > prefix && !strings.HasPrefix(from, prefix), q.Recurring && v.counts[topic].series == 0:
		default:
			err = v.each(kind, prefix, from, func(t *named) bool {
				more = visit(t)
				return more
			})
		}
	}
	return err
}

// each visits the pending names that have a prefix and a row of a kind, from a name on.
func (v *nameView) each(kind byte, prefix, from string, visit func(*named) bool) error {
	var failed error
	err := v.rows.each(kind, prefix, from, func(name, value []byte) bool {
		var t *named
		if v.scans.stopped() {
			failed = errStopping
		} else if kind == rowName {
			t, failed = v.decode(name, value)
		} else {
			t, failed = v.get(string(name))
		}
		return failed == nil && (t == nil || visit(t))
	})
	return errors.Join(err, failed)
}

// get returns the entry of a pending name, or nil.
func (v *nameView) get(name string) (*named, error) {
	key := nameKey(nil, rowName, name)
	value, found, err := v.rows.Get(key, nil)
	if !found {
		return nil, v.rows.table.fail(err)
	}
	return v.decode(key[1:], value)
}

// decode returns the entry in a row, or nil if it is not pending.
func (v *nameView) decode(name, value []byte) (*named, error) {
	if _, ended := endOf(value); ended {
		return nil, nil
	}
	t, err := decodeNamed(string(name), value)
	if err != nil || v.delivered.has(t.id.CommitLogOffset) {
		return nil, v.rows.table.fail(err)
	}
	return t, nil
}
