package region

import "path"

// AppendOnly declares that the files in a directory only grow at their end, or are cut back and then synced. Their synced
// content then needs no copy, which would double the memory of a log. A change to it counts as durable at once, which a power
// cut also allows. Call it before the files are opened. Clones inherit it.
func (m *Memory) AppendOnly(dir string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.appendOnly = path.Clean(dir)
}

// AppendedBytes returns the durable bytes of the files of AppendOnly, which is what a clone copies of them.
func (m *Memory) AppendedBytes() (sum int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, f := range m.names {
		f.mu.Lock()
		sum += int64(f.durableEnd)
		f.mu.Unlock()
	}
	return sum
}

// syncAppended is Sync for a file of AppendOnly. Zeros at the end of the range do not count, because records will replace
// them. Caller holds mu.
func (f *memoryFile) syncAppended(to int) {
	if to < f.durableEnd {
		return
	}
	for to >= memoryPage && isZero(f.b[to-memoryPage:to]) {
		to -= memoryPage
	}
	for to > 0 && f.b[to-1] == 0 {
		to--
	}
	f.durableEnd = to
}

// readDurable fills page with the durable content at an offset. Caller holds mu.
func (f *memoryFile) readDurable(page []byte, at int) {
	durable := f.synced
	if f.appendOnly {
		durable = f.b[:f.durableEnd]
	}
	clear(page[copy(page, durable[min(at, len(durable)):]):])
}
