package pace

import (
	"cmp"
	"maps"
	"slices"
)

const (
	// rankMs is how long a place keeps its rank after its last poll began to wait. It outlasts the clients' long polls.
	rankMs = 120_000
	// sweepAfter is the least number of new ranks between two sweeps.
	sweepAfter = 256
)

// A place holds a rank in the line: a queue, or all queues of a topic, as read by one member.
type place struct {
	topic    string
	queueID  int32
	connID   uint64 // 0 if the client ID is known
	clientID string
}

func (p *Poll) place() place {
	if p.ClientID != "" {
		return place{topic: p.Topic, queueID: p.QueueID, clientID: p.ClientID}
	}
	return place{topic: p.Topic, queueID: p.QueueID, connID: p.ConnID}
}

// line holds the waiting polls of a gate. A place keeps its rank across polls until a read gets messages. Otherwise a
// place whose polls time out before reaching the front would starve.
type line struct {
	waiting  []*Turn // for tokens, by rank
	paused   map[*Turn]bool
	ranks    map[place]rank
	lastRank int64
	sweepAt  int // the size of ranks at which join drops old ranks
}

type rank struct {
	number int64
	usedAt int64 // on the wire clock
}

func newLine() line { return line{paused: make(map[*Turn]bool), ranks: make(map[place]rank)} }

func (l *line) join(t *Turn, now int64) {
	if len(l.ranks) >= l.sweepAt {
		maps.DeleteFunc(l.ranks, func(_ place, r rank) bool { return now-r.usedAt > rankMs })
		l.sweepAt = 2*len(l.ranks) + sweepAfter
	}
	at := t.poll.place()
	t.rank = l.ranks[at].number
	if t.rank == 0 {
		l.lastRank++
		t.rank = l.lastRank
	}
	l.ranks[at] = rank{t.rank, now}
	l.waiting = slices.Insert(l.waiting, l.find(t.rank+1), t)
}

// find returns the index of the first turn with at least that rank.
func (l *line) find(rank int64) int {
	i, _ := slices.BinarySearchFunc(l.waiting, rank, func(t *Turn, rank int64) int { return cmp.Compare(t.rank, rank) })
	return i
}

// remove ignores a turn that has left.
func (l *line) remove(t *Turn) {
	delete(l.paused, t)
	from, to := l.find(t.rank), l.find(t.rank+1)
	if i := slices.Index(l.waiting[from:to], t); i >= 0 {
		l.waiting = slices.Delete(l.waiting, from+i, from+i+1)
	}
}

// clear removes and returns all turns.
func (l *line) clear() []*Turn {
	all := slices.AppendSeq(l.waiting, maps.Keys(l.paused))
	l.waiting = nil
	clear(l.paused)
	return all
}
