package offline

import (
	"encoding/json"
	"errors"

	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/model/change"
	"github.com/wheelmq/wheelmq/message"
)

// readTopics loads the topics as the next start will have them.
func (d *Dir) readTopics(t *topicTable) error {
	err := d.read("topics.json", t)
	return errors.Join(err, applyChanges(d, t.Covers, change.Topic, &t.TopicConfigTable))
}

// readGroups loads the groups as the next start will have them.
func (d *Dir) readGroups(t *groupTable) error {
	var topics topicTable
	_ = d.read("topics.json", &topics) // readTopics reports the error
	err := d.read("subscriptionGroup.json", t)
	return errors.Join(err, applyChanges(d, topics.Covers, change.Group, &t.SubscriptionGroupTable))
}

// applyChanges applies the logged changes of one kind from a log offset on, which a killed broker had not saved.
func applyChanges[R any](d *Dir, from *int64, kind string, table *map[string]R) (err error) {
	q := d.queue(message.TopicChanges, 0)
	if from == nil || q == nil {
		return nil
	}
	unread := d.eachRecord(q, q.min, func(v *message.View) {
		changes, failed := change.Parse(v)
		err = errors.Join(err, failed)
		for _, c := range changes {
			var row R
			switch {
			case c.Kind != kind || v.CommitLogOffset < *from:
			case change.Removed(c.Row):
				delete(*table, c.Name)
			default:
				err = errors.Join(err, json.Unmarshal(c.Row, &row))
				collect.Put(table, c.Name, row)
			}
		}
	})
	return errors.Join(err, unread)
}
