package tasks

import "sync/atomic"

// A Failure holds the last result of work that is repeated, for a health check. The zero value holds a success.
type Failure struct{ last atomic.Pointer[error] }

// Note keeps a result, and reports whether err is the first failure since a success. Callers log only that failure.
func (f *Failure) Note(err error) (first bool) {
	if err == nil {
		f.last.Store(nil)
		return false
	}
	return f.last.Swap(new(err)) == nil
}

// Keep notes a failure unless an earlier one is noted.
func (f *Failure) Keep(err error) { f.last.CompareAndSwap(nil, new(err)) }

// Err returns the last result.
func (f *Failure) Err() error {
	if err := f.last.Load(); err != nil {
		return *err
	}
	return nil
}
