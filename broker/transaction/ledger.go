package transaction

import "math/bits"

// pageSize is how many half messages share a page of the ledger.
const (
	pageBits  = 9
	pageSize  = 1 << pageBits
	pageWords = pageSize / 64
)

// page is the state of pageSize consecutive half messages.
type page struct {
	ended [pageWords]uint64
	left  int               // not ended, including future messages
	asked *[pageSize]uint16 // check counts; nil if all are 0
}

// ledger tracks the open half messages by queue offset. It uses one bit per message between the oldest open one and
// the newest, and two more bytes in pages with checks. Service.mu guards it.
type ledger struct {
	pages []*page // nil: all ended
	first int64   // offset of the first page's first half message
	head  int64   // all below are ended
	end   int64   // end of the known offsets
	open  int64   // number of open messages
}

// begin resets the ledger so that all messages below offset are ended.
func (l *ledger) begin(offset int64) {
	*l = ledger{first: offset &^ (pageSize - 1), head: offset, end: offset}
}

// grow adds the new messages below end as open.
func (l *ledger) grow(end int64) {
	if end <= l.end {
		return
	}
	l.open += end - l.end
	for l.first+int64(len(l.pages))*pageSize < end {
		p := &page{left: pageSize}
		if start := l.first + int64(len(l.pages))*pageSize; start < l.head {
			for i := range l.head - start {
				p.ended[i/64] |= 1 << (i % 64)
			}
			p.left -= int(l.head - start)
		}
		l.pages = append(l.pages, p)
	}
	l.end = end
}

// page returns a message's page and index, or nil if the page is fully ended or unknown.
func (l *ledger) page(offset int64) (p *page, at int64) {
	if offset < l.head || offset >= l.end {
		return nil, 0
	}
	return l.pages[(offset-l.first)/pageSize], offset & (pageSize - 1)
}

// isOpen reports whether a half message is known and open.
func (l *ledger) isOpen(offset int64) bool {
	p, at := l.page(offset)
	return p != nil && p.ended[at/64]&(1<<(at%64)) == 0
}

// close ends a half message and reports whether it was open.
func (l *ledger) close(offset int64) bool {
	if !l.isOpen(offset) {
		return false
	}
	p, at := l.page(offset)
	p.ended[at/64] |= 1 << (at % 64)
	l.open--
	p.left--
	if p.left == 0 {
		l.pages[(offset-l.first)/pageSize] = nil
	}
	if offset == l.head {
		l.advance()
	}
	return true
}

// advance moves the head to the first open message and frees the pages below it.
func (l *ledger) advance() {
	l.head = l.next(l.head)
	n := (l.head - l.first) / pageSize
	clear(l.pages[:n])
	l.pages = l.pages[n:]
	l.first += n * pageSize
}

// next returns the first open message at or after offset, or l.end.
func (l *ledger) next(offset int64) int64 {
	for offset = max(offset, l.head); offset < l.end; {
		p, at := l.page(offset)
		if p == nil {
			offset += pageSize - offset&(pageSize-1)
			continue
		}
		if w := ^p.ended[at/64] >> (at % 64); w != 0 {
			return min(offset+int64(bits.TrailingZeros64(w)), l.end)
		}
		offset += 64 - at%64
	}
	return l.end
}

// checkCount returns the number of checks sent for an open message.
func (l *ledger) checkCount(offset int64) int {
	if p, at := l.page(offset); p != nil && p.asked != nil {
		return int(p.asked[at])
	}
	return 0
}

// setCheckCount sets that number.
func (l *ledger) setCheckCount(offset int64, times int) {
	p, at := l.page(offset)
	if p == nil {
		return
	}
	if p.asked == nil {
		p.asked = new([pageSize]uint16)
	}
	p.asked[at] = uint16(min(times, 1<<16-1))
}

// passTo ends all messages below offset.
func (l *ledger) passTo(offset int64) {
	if offset > l.end {
		l.begin(offset)
	}
	for l.head < offset {
		l.close(l.head)
	}
}
