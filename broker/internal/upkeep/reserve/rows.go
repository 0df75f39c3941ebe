package reserve

import (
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

// AddKinds lets a store follow its master's rules. The store itself repeats a failed save.
func AddKinds(log *changes.Service, s *store.Store) {
	changes.Add(log, change.Reserve, changes.Kind[Row]{
		All: func() map[string]Row {
			rows := make(map[string]Row)
			for name, rule := range s.TopicRules() {
				rows[name] = Row{rule.ReserveMs, rule.Below}
			}
			return rows
		},
		Set: func(rows map[string]*Row) (err error) {
			below := make(map[string]int64)
			for name, row := range rows {
				if row == nil {
					row = new(Row)
				}
				below[name] = row.Below
				if row.ReserveMs != s.TopicRules()[name].ReserveMs {
					err = errors.Join(err, s.SetReserve(name, row.ReserveMs))
				}
			}
			return errors.Join(err, s.Hide(below))
		},
	})
	// These records are needed even after a copy of the rows, which hides only the log that the slave has so far.
	changes.Add(log, change.Hidden, changes.Kind[map[string]int64]{
		Then: func(_ string, below map[string]int64, _ int64) error { return s.Hide(below) },
	})
}
