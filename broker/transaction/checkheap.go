package transaction

// entry is the next check of a half message.
type entry struct {
	due    int64 // message clock, ms
	offset int64 // in the half topic's queue
}

// checkHeap orders checks by due time. Entries of ended transactions stay until they are due or swept.
type checkHeap struct{ entries []entry }

// sweepFrom is the smallest heap worth sweeping.
const sweepFrom = 4096

func (a *checkHeap) push(e entry) {
	a.entries = append(a.entries, e)
	for i := len(a.entries) - 1; i > 0; {
		parent := (i - 1) / 2
		if !before(a.entries[i], a.entries[parent]) {
			break
		}
		a.entries[i], a.entries[parent] = a.entries[parent], a.entries[i]
		i = parent
	}
}

func (a *checkHeap) pop() entry {
	top := a.entries[0]
	last := len(a.entries) - 1
	a.entries[0] = a.entries[last]
	a.entries = a.entries[:last]
	a.down(0)
	return top
}

func (a *checkHeap) down(i int) {
	for {
		child := 2*i + 1
		if child >= len(a.entries) {
			return
		}
		if child+1 < len(a.entries) && before(a.entries[child+1], a.entries[child]) {
			child++
		}
		if !before(a.entries[child], a.entries[i]) {
			return
		}
		a.entries[i], a.entries[child] = a.entries[child], a.entries[i]
		i = child
	}
}

// sweep removes ended transactions when they outnumber the open ones.
func (a *checkHeap) sweep(open int64, isOpen func(offset int64) bool) {
	if len(a.entries) < sweepFrom || int64(len(a.entries)) <= 2*open {
		return
	}
	kept := make([]entry, 0, open)
	for _, e := range a.entries {
		if isOpen(e.offset) {
			kept = append(kept, e)
		}
	}
	a.entries = kept
	for i := len(kept)/2 - 1; i >= 0; i-- {
		a.down(i)
	}
}

func before(a, b entry) bool {
	return a.due < b.due || (a.due == b.due && a.offset < b.offset)
}
