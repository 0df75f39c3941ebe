package message

import "github.com/wheelmq/wheelmq/internal/model/property"

// Surveyor finds out in one pass what the properties of a send ask for. That replaces a search by every hook and
// check. The zero value is ready. It is not safe for concurrent use.
type Surveyor struct {
	memo     Memo[survey]
	dedupKey Span
}

type survey struct {
	tags, dedupKey Span
	timer, more    bool // there is a name like TIMER_*; like another one that steers the broker
}

// Survey sets Ordinary, OnlyTimer and TagsCode of the record of a client's properties.
func (s *Surveyor) Survey(rec *Record, props []byte) {
	found := s.memo.Of(props, (*survey).walk)
	rec.Ordinary, rec.OnlyTimer = !found.timer && !found.more, found.timer && !found.more
	rec.TagsCode = TagsHash(found.tags.Of(props))
	s.dedupKey = found.dedupKey
}

// DedupKey returns the WMQ_DEDUP_KEY of the properties that were surveyed last, or nil. No hook needs that property.
func (s *Surveyor) DedupKey(props []byte) []byte { return s.dedupKey.Of(props) }

// walk judges a name by its start, so a find means only that the properties need a closer look.
func (s *survey) walk(props []byte) {
	*s = survey{}
	for from, to := 0, 0; len(props)-from > len(PropertyTags); from = to + 1 {
		to = PropertyEnd(props, from)
		switch string(props[from : from+4]) {
		case PropertyTags:
			s.tags.Take(props, from, to, PropertyTags)
		case "TIME":
			s.timer = true
		case "WMQ_":
			s.dedupKey.Take(props, from, to, PropertyDedupKey)
			s.more = s.more || s.dedupKey.To != to
		default:
			s.more = s.more || property.MaySteer(props[from:from+4]) || ResemblesOwnProperty(props[from:to])
		}
	}
}

// ResemblesOwnProperty reports whether a name begins with WMQ in any case, as those do that WheelMQ adds to RocketMQ's.
func ResemblesOwnProperty[S string | []byte](name S) bool {
	const lower = 'a' - 'A'
	return len(name) > 3 && name[0]|lower == 'w' && name[1]|lower == 'm' && name[2]|lower == 'q'
}
