package keytable

import (
	"bytes"
	"slices"

	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
)

// Snapshot is the content of a table at one time. Its files stay until it is released, so a backup can copy them.
type Snapshot struct {
	table   *Table
	version *version // nil: the table was closed, or the snapshot is released
}

// promise is a state that the owner's checkpoint may name.
type promise struct {
	state   []byte
	version *version
}

// Snapshot returns the current content, and never waits. The changes since the last snapshot become a separate file, so
// take snapshots for checkpoints and scans, not for each message.
func (t *Table) Snapshot() *Snapshot {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return &Snapshot{table: t}
	}
	if t.active.count > 0 {
		t.freeze(0)
	}
	return &Snapshot{table: t, version: t.current.hold()}
}

// Get appends a key's value to buf. It may wait for the disk.
func (s *Snapshot) Get(key, buf []byte) (value []byte, found bool, err error) {
	if s.version == nil {
		return buf, false, ErrClosed
	}
	return s.version.get(key, slotHash(key), buf, true)
}

// Ascend visits the keys that are not less than from, in order, until visit returns false. Key and value are valid only
// during the visit, and must not be changed. Visit may change the table.
func (s *Snapshot) Ascend(from []byte, visit func(key, value []byte) bool) (err error) {
	if s.version == nil {
		return ErrClosed
	}
	defer s.version.blame(&err)
	defer pagefault.Arm().Catch(&err)
	c, err := mergeLayers(s.version.layers, from)
	if err != nil {
		return err
	}
	for e := new(entry); ; {
		if ok, err := c.next(e); !ok {
			return err
		}
		if !e.deleted && !visit(e.key, e.value) {
			return nil
		}
	}
}

// Sync makes the snapshot durable and returns a state from which Open restores exactly this content. The state's files
// stay until the state of a later Sync is Saved. After a failure, a later Sync can succeed.
func (s *Snapshot) Sync() (state []byte, err error) {
	t := s.table
	if s.version == nil || t.stopped() {
		return nil, ErrClosed
	}
	files := make([]runFile, len(s.version.layers))
	for i, l := range slices.Backward(s.version.layers) {
		if err := t.write(l); err != nil {
			return nil, err
		}
		files[i] = l.run.Load().runFile
	}
	state = encodeState(files)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return nil, ErrClosed
	}
	if !bytes.Equal(t.promises[len(t.promises)-1].state, state) {
		t.promises = append(t.promises, promise{state: slices.Clone(state), version: s.version.hold()})
		t.wake()
	}
	return state, nil
}

// Release ends the use of the snapshot. A second call does nothing.
func (s *Snapshot) Release() {
	if s.version != nil {
		s.table.release(s.version)
		s.version = nil
	}
}

// Saved tells the table that the owner's checkpoint with this state is durable. The files that only earlier states need
// are removed in the background.
func (t *Table) Saved(state []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := slices.IndexFunc(t.promises, func(p promise) bool { return bytes.Equal(p.state, state) }); i > 0 {
		t.breakPromises(i)
	}
}

// breakPromises lets go of the n oldest states. Caller holds mu.
func (t *Table) breakPromises(n int) {
	for _, p := range t.promises[:n] {
		t.releaseLocked(p.version)
	}
	t.promises = slices.Delete(t.promises, 0, n)
}

// Changed reports whether a checkpoint is worth its cost: the content differs from the saved state, or a merge has made
// files needless that this state names.
func (t *Table) Changed() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !t.closed && (t.active.count > 0 || !slices.Equal(t.promises[0].version.layers, t.current.layers))
}
