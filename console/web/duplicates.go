package web

import (
	"cmp"
	"errors"

	"github.com/wheelmq/wheelmq/admin"
)

// findRecordsOrFirst is findRecords, which for the ID of a duplicate returns the records of the message that it repeats.
func (r *request) findRecordsOrFirst(id, topic string) ([]admin.Message, error) {
	records, missing := r.findRecords(id, topic)
	if !errors.Is(missing, admin.ErrNotFound) {
		return records, missing
	}
	duplicates, err := r.admin.Duplicates(r.ctx, id)
	own := duplicates.In(topic).Own(id)
	if own == nil {
		return nil, cmp.Or(err, missing)
	}
	return r.findRecords(cmp.Or(own.FirstID, own.FirstOffsetID), own.Topic)
}
