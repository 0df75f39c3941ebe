package ha

import (
	"fmt"

	"github.com/wheelmq/wheelmq/store"
)

// differsAt says that the logs differ at an offset and perhaps earlier. The next connection compares the file before it.
type differsAt int64

func (d differsAt) Error() string { return fmt.Sprintf("the logs differ at offset %d", int64(d)) }

// overlap is the part [from, to) of its log that a slave compares with the master's. If it is equal, the slave keeps
// its log up to there.
type overlap struct {
	from, to int64
	floor    int64 // nothing below can be compared
	// mayCut holds in controller mode. mayDropAll also allows a cut to 0: the log's first master was replaced
	// before anybody had copied from it.
	mayCut, mayDropAll bool
}

func newOverlap(st *store.Store, epochs *Epochs, m masterLog, search differsAt) (o overlap, err error) {
	end := st.LogEnd()
	o.to, o.floor = min(end, m.end, int64(search)), max(st.MinCommitLogOffset(), m.MinOffset)
	if epochs != nil {
		if err := o.applyEpochs(epochs.List(), m); err != nil {
			return o, err
		}
	}
	switch o.from = o.to; {
	case end == 0:
	case o.to < m.MinOffset && m.foreign && !o.mayCut:
		err = fmt.Errorf("it has another store, and no part of the logs can be compared: %w", ErrDiverged)
	case o.to < m.MinOffset:
		err = fmt.Errorf("%w: its log begins at %d, not at %d", ErrOutrun, m.MinOffset, o.to)
	case o.to < end && (!o.mayCut || (o.to <= st.MinCommitLogOffset() && (o.to > 0 || !o.mayDropAll))):
		err = fmt.Errorf("the logs part at offset %d, and this one ends at %d: %w", o.to, end, ErrDiverged)
	case o.to <= o.floor:
	case search != maxOffset:
		o.from = max(o.floor, (o.to-1)-(o.to-1)%st.CommitLogFileSize())
	default:
		o.from, err = st.RecordStart(o.to - 1)
	}
	return o, err
}

func (o *overlap) applyEpochs(own []Epoch, m masterLog) error {
	epoch, ownEpoch := lastEpoch(m.epochs).Epoch, lastEpoch(own).Epoch
	if len(m.epochs) > 0 && !m.Native {
		// RocketMQ omits an epoch that begins where the last one did, and sends nothing from before its first.
		epoch, o.floor = max(epoch, m.Epoch), max(o.floor, m.epochs[0].StartOffset)
	}
	if newest := max(m.Epoch, ownEpoch); epoch < newest {
		return fmt.Errorf("it is the master of epoch %d, but the group has reached epoch %d", epoch, newest)
	}
	o.to = min(o.to, sharedEnd(own, m.epochs))
	o.mayCut, o.mayDropAll = true, ownEpoch > 0 && epoch > ownEpoch && !m.foreign
	return nil
}

// differs decides what follows from a record that is not the master's. nil means that the log is to be cut there.
func (o *overlap) differs(offset int64) error {
	switch {
	case o.mayCut && offset > o.from, o.mayDropAll && offset == 0:
		return nil
	case o.mayCut && offset > o.floor:
		return differsAt(offset)
	}
	return fmt.Errorf("%v: %w", differsAt(offset), ErrDiverged)
}
