package reserve

import (
	"cmp"
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/wheelmq/wheelmq/broker/internal/state/changes"
	"github.com/wheelmq/wheelmq/internal/model/change"
	"github.com/wheelmq/wheelmq/store"
)

// Row is what a slave takes over of a store.TopicRule.
type Row struct {
	ReserveMs int64 `json:"reserveMs"`
	Below     int64 `json:"below"`
}

// topicsPerRecord bounds a record of change.Hidden.
const topicsPerRecord = 100

// shareHidden logs an argument of store.Store.Hide for the slaves.
func shareHidden(log change.Journal, below map[string]int64) {
	for names := range slices.Chunk(slices.Collect(maps.Keys(below)), topicsPerRecord) {
		row := make(map[string]int64, len(names))
		for _, name := range names {
			row[name] = below[name]
		}
		log.Share(change.Made{Kind: change.Hidden, Row: row})
	}
}

// logHidden is shareHidden for one topic, also on a broker without replicas. A slave that joins later could not tell
// otherwise what a purge or a former time has hidden.
func logHidden(log change.Journal, topic string, below int64) {
	log.Append(math.MaxInt, change.Made{Kind: change.Hidden, Row: map[string]int64{topic: below}}) // the rule is saved
}

// AddKinds lets a store follow the rules in the log. Call recovered after changes.Service.Recover. A start applies only
// the last row of each topic, because an outdated removal of a rule would hide what was carried since.
func AddKinds(log *changes.Service, s *store.Store) (recovered func() error) {
	last := make(map[string]*Row)    // nil after the start
	hidden := make(map[string]int64) // what the start has yet to hide
	changes.Add(log, change.Reserve, changes.Kind[Row]{
		Snapshot: true, Flush: s.SaveRules,
		All: func() map[string]Row {
			rows := make(map[string]Row)
			for name, rule := range s.TopicRules() {
				rows[name] = Row{rule.ReserveMs, rule.Below}
			}
			return rows
		},
		Set: func(rows map[string]*Row) error {
			if last == nil {
				return setRules(s, rows)
			}
			maps.Copy(last, rows)
			return nil
		},
	})
	// These records are needed even after a copy of the rows, which hides only the log that the slave has so far.
	changes.Add(log, change.Hidden, changes.Kind[map[string]int64]{
		Snapshot: true,
		Set: func(rows map[string]*map[string]int64) error {
			below := *cmp.Or(rows[""], new(map[string]int64))
			if last == nil {
				return hide(s, below)
			}
			for name, offset := range below {
				hidden[name] = max(hidden[name], offset)
			}
			return nil
		},
	})
	return func() error {
		rows := last
		last = nil
		return errors.Join(setRules(s, rows), hide(s, hidden))
	}
}

func setRules(s *store.Store, rows map[string]*Row) (err error) {
	below := make(map[string]int64)
	for name, row := range rows {
		row = cmp.Or(row, new(Row))
		if old, _ := s.RuleOf(name); old.ReserveMs == row.ReserveMs {
			below[name] = row.Below
			continue
		}
		_, failed := s.SetLoggedReserve(name, row.ReserveMs, row.Below)
		err = errors.Join(err, failed)
	}
	return errors.Join(err, hide(s, below))
}

// hide is store.Store.Hide for offsets from the log. One offset that hides nothing new waits for the next snapshot.
func hide(s *store.Store, below map[string]int64) error {
	if len(below) == 0 {
		return nil
	}
	for name, offset := range below {
		if rule, _ := s.RuleOf(name); len(below) == 1 && rule.ReserveMs > 0 && offset <= rule.Below {
			_, err := s.SetLoggedReserve(name, rule.ReserveMs, offset)
			return err
		}
	}
	return s.Hide(below)
}
