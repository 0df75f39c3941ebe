package persist

import (
	"maps"
	"sync"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/remoting"
)

// maxHeld bounds the responses that wait for one write. Only a disk that hangs collects so many. Further requests then wait
// in their handlers, which stops the reading of new ones.
const maxHeld = 1 << 16

// Background writes a table's file on behalf of the event loops. A change takes effect in memory at once, so requests keep
// their order, and the responses that depend on it wait for the file. All changes made during one write share the next.
// It is safe for concurrent use, and has a goroutine only while it writes.
type Background struct {
	write   func() error
	active  atomic.Bool // a row is being changed or is unsaved
	failing atomic.Bool // the last write has failed

	mu            sync.Mutex // guards the fields below; taken after the table's lock
	running, next *Write
	unsaved       map[string]*Write // by row
	failed        map[string]bool   // the rows of the writes that have failed since the last success
}

// NewBackground returns a Background. write saves the table's current content, and logs a failure.
func NewBackground(write func() error) *Background {
	return &Background{write: write, unsaved: make(map[string]*Write), failed: make(map[string]bool)}
}

// Change calls apply, which changes a row and reports whether the file must be written. It returns that write, or nil.
// Whoever sees the changed row gets the same write from Unsaved.
func (b *Background) Change(row string, apply func() (save bool)) *Write {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.active.Store(true)
	if !apply() {
		b.active.Store(b.running != nil)
		return b.unsaved[row]
	}
	if b.next == nil {
		b.next = &Write{done: make(chan struct{}), released: make(chan struct{})}
	}
	b.unsaved[row] = b.next
	if b.running == nil {
		b.startNext()
	}
	return b.unsaved[row]
}

// startNext starts the next write, if there is one. The caller holds mu.
func (b *Background) startNext() {
	b.running, b.next = b.next, nil
	b.active.Store(b.running != nil)
	if b.running != nil {
		go b.run(b.running)
	}
}

func (b *Background) run(w *Write) {
	err := b.write()
	b.noteResult(w, err) // first, because a client repeats its request as soon as it has the response
	w.finish(err)
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.unsaved, func(_ string, by *Write) bool { return by == w })
	b.startNext()
}

func (b *Background) noteResult(w *Write, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.failing.Store(err != nil)
	if err == nil {
		clear(b.failed)
		return
	}
	for row, by := range b.unsaved {
		if by == w {
			b.failed[row] = true
		}
	}
}

// Failed reports whether the write of a row has failed, and no later one has succeeded.
func (b *Background) Failed(row string) bool {
	if !b.failing.Load() {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.failed[row]
}

// Require lets a request succeed only once the file has a row. If the row's write has already failed, it returns failure,
// so that repeated requests have no effect. That response waits for a new write, which lets the client's next attempt succeed.
func (b *Background) Require(row string, request remoting.Holder, failure error) error {
	write := b.Unsaved(row) // first, because a row is marked as failed before it leaves unsaved
	if b.Failed(row) {
		b.Change(row, func() bool { return true }).Hold(request)
		return failure
	}
	write.HoldOrFail(request, failure)
	return nil
}

// Unsaved returns the write that a row waits for, or nil. While all rows are saved, it costs one atomic load.
func (b *Background) Unsaved(row string) *Write {
	if !b.active.Load() {
		return nil
	}
	return b.find(row)
}

func (b *Background) find(row string) *Write {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.unsaved[row]
}

// Wait waits for the writes of all earlier changes and for the responses that they hold. It returns the error of the last.
func (b *Background) Wait() error {
	b.mu.Lock()
	last := b.next
	if last == nil {
		last = b.running
	}
	b.mu.Unlock()
	if last != nil {
		<-last.released
	}
	return last.Wait()
}

// A Write is one background write of a file. A nil Write has succeeded.
type Write struct {
	done, released chan struct{} // closed before and after the held responses are sent

	mu    sync.Mutex // guards the fields below
	ended bool
	err   error
	held  []func(error)
}

// Wait returns the result of the write. An event loop must use Hold instead.
func (w *Write) Wait() error {
	if w == nil {
		return nil
	}
	<-w.done
	return w.err
}

// Hold keeps a request's response back until the write has ended, with or without success.
func (w *Write) Hold(request remoting.Holder) {
	if w != nil {
		w.hold(request, nil)
	}
}

// HoldOrFail is Hold, but the request ends with failure if the write fails.
func (w *Write) HoldOrFail(request remoting.Holder, failure error) {
	if w != nil {
		w.hold(request, failure)
	}
}

func (w *Write) hold(request remoting.Holder, failure error) {
	release := request.HoldReply()
	ended := func(err error) {
		if err != nil {
			err = failure
		}
		release(err)
	}
	w.mu.Lock()
	if !w.ended && len(w.held) < maxHeld {
		w.held = append(w.held, ended)
		w.mu.Unlock()
		return
	}
	w.mu.Unlock()
	ended(w.Wait())
}

func (w *Write) finish(err error) {
	w.mu.Lock()
	w.ended, w.err = true, err
	w.mu.Unlock()
	close(w.done)
	for _, ended := range w.held {
		ended(err)
	}
	close(w.released)
}
