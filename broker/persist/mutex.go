package persist

import "sync"

// Mutex is the lock of a table that event loops use. Lock never waits for the disk, because a change that writes a file
// releases the mutex meanwhile. Such changes still exclude each other from beginning to end.
type Mutex struct {
	sync.Mutex
	saving sync.Mutex
}

// LockToSave is Lock for a change that may call Unlocked. It waits for the disk if another such change is running.
func (m *Mutex) LockToSave() {
	m.saving.Lock()
	m.Lock()
}

// UnlockSaved undoes LockToSave.
func (m *Mutex) UnlockSaved() {
	m.Unlock()
	m.saving.Unlock()
}

// Unlocked lets the callers of Lock proceed while write runs. The caller has called LockToSave.
func (m *Mutex) Unlocked(write func() error) error {
	m.Unlock()
	defer m.Lock()
	return write()
}
