package lanes

import (
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/message"
)

// OpenTopics returns the topics that a group's open lane covers, including topics that no member reads.
func (s *Service) OpenTopics(groupName string) []string {
	if r := s.rowOf(groupName); r != nil && r.open() != nil {
		return slices.Collect(maps.Keys(r.Topics))
	}
	return nil
}

// HandsOver reports whether a closed span has messages that the base has not got yet. The lane may be open again.
func (s *Service) HandsOver(groupName string) bool {
	r := s.rowOf(groupName)
	return r != nil && slices.ContainsFunc(s.unread(r), func(st stretch) bool { return st.span.To != endless })
}

func (s *Service) rowOf(groupName string) *row {
	if !s.refresh() {
		return nil
	}
	if g := s.groups.Get(groupName); g != nil {
		return g.row.Load()
	}
	return nil
}

// Withheld returns a function that reports whether lanes keep a record from a group, or nil if no lane applies. Unlike a
// Decider, the function changes nothing.
func (s *Service) Withheld(groupName, stored string) func(*message.View) bool {
	switch d := s.Decider(groupName, stored).(type) {
	case *base:
		return func(v *message.View) bool {
			left, _ := d.judge(stored, v)
			return left
		}
	case *group:
		r := d.row.Load()
		return func(v *message.View) bool { return !s.keeps(r, stored, v) }
	}
	return nil
}

// keeps reports whether the lane's own members are to get a record.
func (s *Service) keeps(r *row, stored string, v *message.View) bool {
	if s.isOrdinary(r, stored, v) {
		return true
	}
	sp := r.open()
	if sp == nil || lightname.Is(stored) {
		return false
	}
	from, _ := sp.bounds(stored)
	return v.CommitLogOffset >= from && s.owns(r, sp, stored, v)
}
