package store

import (
	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/message"
)

// AppendRecords appends the records of the first n units to parts. Neighbours in the log share a part. It stops at the
// end of a log file and at a unit that Peek would refuse or whose record is suspect.
// The parts are valid until held is released.
func (s *Store) AppendRecords(parts [][]byte, units []Unit) (grown [][]byte, n int, held Slice) {
	f, err := s.commitLog.hold(units[0].CommitLogOffset)
	if err != nil {
		return parts, 0, held
	}
	grown, held = parts, Slice{release: f.release}
	defer pagefault.Arm().Ignore() // Peek reports the fault
	b := f.b[:max(0, min(f.size, s.readable()-f.start))]
	from, to := int64(0), int64(-1) // of the last part
	first := max(0, s.commitLog.damage.suspectBelow.Load()-f.start)
	for _, u := range units {
		at := u.CommitLogOffset - f.start
		if at < first || u.Size <= 0 || at > int64(len(b))-int64(u.Size) || !message.Begins(b[at:], u.CommitLogOffset, u.Size) {
			break
		}
		pagefault.Touch(b[at:][:u.Size])
		if at != to {
			grown, from = append(grown, nil), at
		}
		to = at + int64(u.Size)
		grown[len(grown)-1] = b[from:to:to]
		n++
	}
	return grown, n, held
}
