package filter

import (
	"github.com/wheelmq/wheelmq/broker/filter/sql"
	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// Stored is a stored record that many filters examine. It is read and parsed at most once, when the first filter needs its
// properties. A Stored is reusable, and not safe for concurrent use.
type Stored struct {
	records          Records
	unit             store.Unit
	read, unreadable bool
	malformed        bool // Judge rejects it too
	properties       sql.Properties
}

// Reset makes s stand for the record of a unit.
func (s *Stored) Reset(records Records, u store.Unit) {
	s.records, s.unit = records, u
	s.read = false
}

// Matches reports whether a consumer with the filter should read the record. An unreadable record matches, so that the consumer's
// pull reports the error. A slow filter matches everything, so that only its own reads pay for it.
func (s *Stored) Matches(f *Filter) bool {
	if f.expr == nil || f.Slow() {
		return f.Match(s.unit.TagsCode)
	}
	if !s.read {
		s.read, s.unreadable = true, s.load() != nil
	}
	return s.unreadable || (!s.malformed && f.expr.EvaluateParsed(&s.properties) == sql.True)
}

func (s *Stored) load() (err error) {
	defer pagefault.Arm().Catch(&err)
	record, err := s.records.Record(s.unit.CommitLogOffset, s.unit.Size)
	if err != nil {
		return err
	}
	defer record.Release()
	v, err := message.Parse(record.Bytes)
	s.malformed = err != nil
	s.properties.Parse(v.Properties)
	return nil
}
