package store

import (
	"errors"
	"fmt"

	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
)

// errFault means that a mapped file was truncated externally or that the disk refused a page.
var errFault = errors.New("a mapped file cannot be written")

// FaultOf converts a recovered memory fault (see debug.SetPanicOnFault) to an error and re-panics anything else.
// Reading a Slice faults if its file was truncated externally.
func FaultOf(p any) error { return pagefault.Of(p) }

// CatchFault, when deferred, stores the result of FaultOf in err.
func CatchFault(err *error) {
	if p := recover(); p != nil {
		*err = FaultOf(p)
	}
}

// breakOnFault takes the result of recover. On a memory fault it marks the store broken and returns true; it
// re-panics anything else.
func (s *Store) breakOnFault(p any) bool {
	if p == nil {
		return false
	}
	s.markBroken(fmt.Errorf("%w: %w", errFault, FaultOf(p)))
	return true
}

// MayReturn reports whether a later read may succeed, so that the reader must not give the message up.
func MayReturn(err error) bool { return errors.Is(err, ErrRepairing) || pagefault.Is(err) }
