// Package truncation decides how much of its log a slave keeps when it connects to a master. It uses no socket or store;
// package ha compares the bytes and truncates the log.
package truncation

import (
	"errors"
	"fmt"
	"math"

	"github.com/wheelmq/wheelmq/internal/failover/recovery"
)

// Errors after which a slave cannot follow with the log that it has.
var (
	ErrOutrun   = errors.New("the master has deleted the log that this slave needs next")
	ErrDiverged = errors.New("this slave has records that its master lacks; " +
		"make it the master, or empty its store to copy the master's log")
)

// DiffersAt says that the logs differ at an offset and perhaps earlier. The next connection compares up to one log file
// before that offset.
type DiffersAt int64

// Unknown is the DiffersAt of a first connection.
const Unknown = DiffersAt(math.MaxInt64)

// Error implements error.
func (d DiffersAt) Error() string { return fmt.Sprintf("the logs differ at offset %d", int64(d)) }

// Slave describes the slave's log.
type Slave struct {
	Begin, End, FileSize int64
	Controlled           bool    // a controller decides which log counts
	Epochs               []Epoch // from Until
	// RecordStart returns the start of the record that holds an offset.
	RecordStart func(offset int64) (int64, error)
}

// Master describes the master's log.
type Master struct {
	Begin, End int64
	Epochs     []Epoch
	Elected    int32 // the master's epoch according to the controller
	Native     bool  // the master runs WheelMQ
	Foreign    bool  // the stores have different identities
}

// Overlap is the range [From, To) in which a slave compares its log with the master's. If the bytes are equal, the slave
// keeps the log up to To.
type Overlap struct {
	From, To int64
	floor    int64 // nothing below can be compared
	// mayCut is set for a log written under a controller. In any other log, every record may have been acknowledged.
	// mayDropAll also allows a cut to 0: the log's first master was replaced before any slave had copied a record.
	mayCut, mayDropAll bool
}

// Find returns the overlap for one connection.
func Find(s Slave, m Master, search DiffersAt) (o Overlap, err error) {
	o.To, o.floor = min(s.End, m.End, int64(search)), max(s.Begin, m.Begin)
	if s.Controlled {
		if err := o.applyEpochs(s.Epochs, m); err != nil {
			return o, err
		}
	}
	o.From = o.To
	switch {
	case s.End == 0:
	case o.To < m.Begin && m.Foreign && !o.mayCut:
		err = fmt.Errorf("it has another store, and no part of the logs can be compared: %w", ErrDiverged)
	case o.To < m.Begin:
		err = fmt.Errorf("%w: its log begins at %d, not at %d", ErrOutrun, m.Begin, o.To)
	case o.To < s.End && (!o.mayCut || (o.To <= s.Begin && (o.To > 0 || !o.mayDropAll))):
		err = fmt.Errorf("the logs diverge at offset %d, and this one ends at %d: %w", o.To, s.End, ErrDiverged)
	case o.To <= o.floor:
	case search != Unknown:
		o.From = max(o.floor, (o.To-1)-(o.To-1)%s.FileSize)
	default:
		o.From, err = s.RecordStart(o.To - 1)
	}
	return o, err
}

func (o *Overlap) applyEpochs(own []Epoch, m Master) error {
	epoch, ownEpoch := Last(m.Epochs).Epoch, Last(own).Epoch
	if len(m.Epochs) > 0 && !m.Native {
		// RocketMQ omits an epoch that begins where the previous epoch began, and sends nothing from before the first epoch.
		epoch, o.floor = max(epoch, m.Elected), max(o.floor, m.Epochs[0].StartOffset)
	}
	if newest := max(m.Elected, ownEpoch); epoch < newest {
		return fmt.Errorf("it is the master of epoch %d, but the group has reached epoch %d", epoch, newest)
	}
	// A slave that was cut off may still follow the address of the survivor, although the recovery has removed it.
	if m.Elected > 0 && recovery.Between(m.Elected, epoch) {
		return fmt.Errorf("it is the master of epoch %d, and the controller has not confirmed this slave since epoch %d", epoch, m.Elected)
	}
	o.To = min(o.To, SharedEnd(own, m.Epochs))
	o.mayCut = ownEpoch > 0
	o.mayDropAll = o.mayCut && epoch > ownEpoch && !m.Foreign
	return nil
}

// Differs decides what follows from a record that is not the master's. nil means that the log is to be cut there.
func (o *Overlap) Differs(offset int64) error {
	switch {
	case o.mayCut && offset > o.From, o.mayDropAll && offset == 0:
		return nil
	case o.mayCut && offset > o.floor:
		return DiffersAt(offset)
	}
	return fmt.Errorf("%v: %w", DiffersAt(offset), ErrDiverged)
}
