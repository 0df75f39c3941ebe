package filter

import (
	"sync"

	"github.com/wheelmq/wheelmq/broker/filter/sql"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// Records reads stored records.
type Records interface {
	Record(commitLogOffset int64, size int32) (store.Slice, error)
}

// ByProperties reports whether the filter needs a record's properties.
func (f *Filter) ByProperties() bool { return f.expr != nil }

// largeSQL is a node count above that of hand-written expressions. One pull evaluates up to 800 records.
const largeSQL = 200

// Slow reports whether evaluating a few hundred records would stall an event loop.
func (f *Filter) Slow() bool { return f.expr != nil && f.expr.Size() > largeSQL }

// fewRecords is the backlog that an event loop evaluates itself: what one pull returns by default.
const fewRecords = 32

// SlowFor reports whether a read with the given number of unread records should leave the event loop. Hundreds of consumers can fall
// behind at the same moment, because a held request does not advance past the records that its filter rejects.
func (f *Filter) SlowFor(backlog int64) bool {
	return f.expr != nil && (backlog > fewRecords || (backlog > 0 && f.Slow()))
}

// Judge evaluates the filter on a record that passed Match.
func (f *Filter) Judge(record []byte) sql.Verdict {
	if f.expr == nil {
		return sql.True
	}
	v, err := message.Parse(record)
	if err != nil {
		return sql.Failed
	}
	return f.expr.Evaluate(v.Properties)
}

// MatchRecord reports whether a record that passed Match matches.
func (f *Filter) MatchRecord(record []byte) bool { return f.Judge(record) == sql.True }

var storedPool = sync.Pool{New: func() any { return new(Stored) }}

// MatchStored is [Stored.Matches] for a record that only this filter examines.
func (f *Filter) MatchStored(records Records, u store.Unit) bool {
	s := storedPool.Get().(*Stored)
	defer storedPool.Put(s)
	s.Reset(records, u)
	return s.Matches(f)
}
