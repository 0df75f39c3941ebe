package timer

import (
	"bytes"
	"errors"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/message"
)

// A Role is what a record of a named timer does.
type Role struct {
	Cancels  bool // it is no message
	TakeOver bool // it has the run of the series that it replaces
	LastRun  bool // the rule and the limits of its series allow no further run
}

// RoleOf reads a value of message.PropertyPlan.
func RoleOf(text string) Role {
	p, _ := parsePlan([]byte(text))
	p.run++
	more, noRule := p.advance(clock.Real{}, 0)
	return Role{Cancels: p.cancel, TakeOver: p.kept, LastRun: noRule == nil && !more}
}

// maxLater bounds the records of one key that Ending reads.
const maxLater = 200_000

var errEnough = errors.New("timer: the other records are older")

// Ending returns the log offset of the record that has cancelled or replaced the delayed record v, if the log shows one.
func (f *Finder) Ending(v *message.View) (first int64, found bool, err error) {
	s, own := f.service, v.CommitLogOffset
	was, _ := parseRecord(v, s.records.precisionMs)
	uniqKey := message.PropertyValue(v.Properties, message.PropertyUniqKey)
	// A cancel names the first due time, also of a message that has another one now.
	retimed := was.supersedes != nil || message.PropertyValue(v.Properties, message.PropertyJob) != nil
	first = never
	moved, read := false, 0
	visit := func(offset int64, other *message.View) error {
		read++
		if read > maxLater {
			return ErrCommonKey
		}
		switch p, _ := parseRecord(other, s.records.precisionMs); {
		case !bytes.Equal(p.realTopic, was.realTopic):
		case p.supersedes != nil && p.supersedes.LogOffset == own:
			first, found = min(first, offset), true
			moved = p.supersedes.Generation > 0 || bytes.HasPrefix(message.PropertyValue(other.Properties, message.PropertyJob), []byte(message.JobLeft))
		case p.cancels != nil && bytes.Equal(p.cancels, uniqKey) && (p.targets(slotOf(was.due.Ms), s.records.precisionMs) || (retimed && offset > own)),
			p.supersedes == nil && offset > own && takesKey(other, v):
			first = min(first, offset)
			// After the due time, only a superseding record proves that the message was not delivered first.
			found = found || other.StoreTimestamp < was.due.OnWall(message.WallOffsetOf(other.Properties))
		}
		return nil
	}
	_, err = s.store.EachWithKey(message.TopicTimer, linkingKey(v), visit)
	if key := message.TimerName(v.Properties); err == nil && key != nil {
		_, err = s.store.EachWithKey(message.TopicTimer, message.TimerKeyPrefix+string(key), func(offset int64, other *message.View) error {
			if offset <= own {
				return errEnough
			}
			return visit(offset, other)
		})
	}
	if err != nil && !errors.Is(err, errEnough) {
		return 0, false, err
	}
	return first, found && !moved, nil
}

// takesKey reports whether a record is a send with the timer key of v.
func takesKey(record, v *message.View) bool {
	p, named := planOf(record.Properties)
	return named && (p.follows == noOffset || p.kept) && message.PropertyValue(record.Properties, message.PropertyJob) == nil &&
		bytes.Equal(message.TimerName(record.Properties), message.TimerName(v.Properties))
}
