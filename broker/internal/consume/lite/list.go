package lite

// entry is a client's subscription to a pair, or the pair's place in the list of a wildcard group.
type entry struct {
	pair                   *pair
	client                 *Client // nil in a wildcard group
	prevOfPair, nextOfPair *entry
	prev, next             *entry // in the ready list
	round                  uint32 // the Client.round of the last complete set with this lite topic
	listed                 bool
	restored               bool // from the saved sets, and the client has not named the lite topic since
}

// readyList holds ready pairs in the order in which pops get them.
type readyList struct {
	key            string // the long-poll topic under which pops wait; no real topic has this name
	head, tail     *entry
	added, removed int64
}

// end is an end of a readyList.
type end bool

const (
	atBack  end = false
	atFront end = true // for a pair that was claimed but not delivered
)

func (l *readyList) length() int64 { return l.added - l.removed }

func (l *readyList) add(e *entry, where end) {
	e.listed = true
	l.added++
	switch {
	case l.head == nil:
		l.head, l.tail = e, e
	case where == atFront:
		e.next, l.head.prev = l.head, e
		l.head = e
	default:
		e.prev, l.tail.next = l.tail, e
		l.tail = e
	}
}

// remove ignores an entry that is not in the list.
func (l *readyList) remove(e *entry) {
	if !e.listed {
		return
	}
	if e.prev != nil {
		e.prev.next = e.next
	} else {
		l.head = e.next
	}
	if e.next != nil {
		e.next.prev = e.prev
	} else {
		l.tail = e.prev
	}
	e.prev, e.next = nil, nil
	e.listed = false
	l.removed++
}

// link makes an entry a subscriber of its pair.
func (e *entry) link() {
	e.nextOfPair = e.pair.subscribers
	if e.nextOfPair != nil {
		e.nextOfPair.prevOfPair = e
	}
	e.pair.subscribers = e
}

// unlink takes an entry from its pair and from its client's list.
func (e *entry) unlink() {
	e.client.ready.remove(e)
	if e.prevOfPair != nil {
		e.prevOfPair.nextOfPair = e.nextOfPair
	} else {
		e.pair.subscribers = e.nextOfPair
	}
	if e.nextOfPair != nil {
		e.nextOfPair.prevOfPair = e.prevOfPair
	}
	e.pair.tidy()
	e.pair = nil
	e.prevOfPair, e.nextOfPair = nil, nil
}

// evicted reports whether another client has taken the lite topic over. The entry stays in the set, so that a complete
// set that still has the name does not restore the subscription.
func (e *entry) evicted() bool { return e.pair == nil }
