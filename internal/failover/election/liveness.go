package election

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/remoting"
)

const (
	defaultTimeout = 10 * time.Second // RocketMQ's, for a broker that has not named its own
	maxTimeout     = time.Hour
	// settleTime is how long an election waits for more heartbeats after the first broker of a silent group has reported.
	settleTime = 1500 * time.Millisecond
	// stallTime without any activity means that this process did not run.
	stallTime = time.Second
	// The close of a master's connection ends the lease, unless the close came more than handoverTime before this
	// controller began to lead. After such an early close, the master may have renewed the lease with the previous
	// leader.
	handoverTime = 2 * time.Second
	// answerTime is how long a candidate's answer counts.
	answerTime = time.Second
)

// A sign is what the controller knows about one broker.
type sign struct {
	alive     bool // sends heartbeats
	leased    bool // could still hold a lease, if master
	closed    bool // has no open connection any more
	expected  bool // is silent, but has had little time to report
	answered  bool // has just answered a request
	shrunk    bool // has returned without some confirmed records, as after a power cut
	unheard   bool // has never sent a heartbeat to this controller
	confirmed bool // has acknowledged records in its log

	epoch        int32
	maxOffset    int64
	priority     int32
	topics       int32
	timeoutMs    int64
	keepsSetFrom int32 // see remoting.ControllerHeartbeatRequest

	rival string // the address of an applicant of the group, if this broker's log is empty
}

// ahead reports whether one broker has more than another: a later log, or more topics if both logs are empty.
func (s sign) ahead(other sign) bool {
	switch {
	case s.maxOffset <= 0 && other.maxOffset <= 0:
		return s.topics > other.topics
	case s.maxOffset <= 0 || other.maxOffset <= 0:
		return s.maxOffset > 0
	}
	return cmp.Or(cmp.Compare(max(s.epoch, 0), max(other.epoch, 0)), cmp.Compare(s.maxOffset, other.maxOffset)) > 0
}

// A View holds the signs of a group's members at one moment.
type View map[int64]sign

// Leased reports whether a broker could still hold a lease as a master.
func (v View) Leased(id int64) bool { return v[id].leased }

// Living returns the brokers among ids that send heartbeats.
func (v View) Living(ids []int64) []int64 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int64) bool { return !v[id].alive })
}

// A pulse is one broker's last heartbeat.
type pulse struct {
	remoting.ControllerHeartbeatRequest
	conns                   map[uint64]time.Time // the last heartbeat of each open connection
	heard, closed, answered time.Time
	owed                    int64 // the offset confirmed before a reconnect; 0 once the log is that long again
	owedEpoch               int32 // the log's epoch at the reconnect; a later epoch clears owed
}

func (p *pulse) timeout() time.Duration {
	if p.TimeoutMillis <= 0 {
		return defaultTimeout
	}
	return time.Duration(min(p.TimeoutMillis, maxTimeout.Milliseconds())) * time.Millisecond
}

func (p *pulse) alive(now time.Time) bool { return len(p.conns) > 0 && now.Sub(p.heard) < p.timeout() }

type groupPulses struct {
	brokers map[int64]*pulse
	since   time.Time // when a heartbeat ended the silence of the whole group
}

// Liveness is this controller's own table of heartbeats; it is not replicated. Silence counts against a master only for
// the time in which this controller led, ran and heard the group.
type Liveness struct {
	mu         sync.Mutex
	groups     map[string]*groupPulses
	applicants map[applicantKey]*pulse
	active     time.Time // the last call
	resumed    time.Time // the first call after a stall
}

// NewLiveness returns an empty table.
func NewLiveness() *Liveness {
	return &Liveness{groups: make(map[string]*groupPulses), applicants: make(map[applicantKey]*pulse)}
}

// enter locks the table and notices a stall.
func (l *Liveness) enter(now time.Time) {
	l.mu.Lock()
	if now.Sub(l.active) > stallTime {
		l.resumed = now
	}
	l.active = now
}

// Beat records a heartbeat.
func (l *Liveness) Beat(h remoting.ControllerHeartbeatRequest, conn uint64, now time.Time) {
	l.enter(now)
	defer l.mu.Unlock()
	g := l.groups[h.BrokerName]
	if g == nil {
		g = &groupPulses{brokers: make(map[int64]*pulse)}
		l.groups[h.BrokerName] = g
	}
	if !slices.ContainsFunc(slices.Collect(maps.Values(g.brokers)), func(p *pulse) bool { return p.alive(now) }) {
		g.since = now
	}
	p := g.brokers[h.BrokerID]
	if p == nil {
		p = &pulse{conns: make(map[uint64]time.Time)}
		g.brokers[h.BrokerID] = p
	}
	if _, known := p.conns[conn]; !known {
		p.owed = max(p.owed, min(p.ConfirmOffset, p.MaxOffset))
		p.owedEpoch = max(p.owedEpoch, p.Epoch)
	}
	if h.MaxOffset >= p.owed || h.Epoch > p.owedEpoch {
		p.owed = 0
	}
	p.ControllerHeartbeatRequest = h
	p.conns[conn] = now
	p.heard = now
	p.closed = time.Time{}
	maps.DeleteFunc(p.conns, func(_ uint64, heard time.Time) bool { return now.Sub(heard) > p.timeout() })
}

// ConnClosed reports whether the connection was a broker's last.
func (l *Liveness) ConnClosed(conn uint64, now time.Time) (died bool) {
	l.enter(now)
	defer l.mu.Unlock()
	for _, g := range l.groups {
		for _, p := range g.brokers {
			delete(p.conns, conn)
			if len(p.conns) == 0 && p.closed.IsZero() {
				p.closed, died = now, true
			}
		}
	}
	return died
}

// Answered records the state of a log that a broker has just reported.
func (l *Liveness) Answered(name string, id int64, log remoting.EpochCache, now time.Time) {
	l.enter(now)
	defer l.mu.Unlock()
	if g := l.groups[name]; g != nil && g.brokers[id] != nil {
		p := g.brokers[id]
		p.answered, p.MaxOffset = now, log.MaxOffset
		for _, e := range log.EpochList {
			p.Epoch = max(p.Epoch, e.Epoch)
		}
	}
}

// Retain forgets the brokers that are no longer members.
func (l *Liveness) Retain(isMember func(name string, id int64) bool, now time.Time) {
	l.enter(now)
	defer l.mu.Unlock()
	l.expireApplicants(now)
	maps.DeleteFunc(l.groups, func(name string, g *groupPulses) bool {
		maps.DeleteFunc(g.brokers, func(id int64, _ *pulse) bool { return !isMember(name, id) })
		return len(g.brokers) == 0
	})
}

// View judges the members of a group for a controller that has led since leadsSince.
func (l *Liveness) View(g *Group, leadsSince, now time.Time) View {
	l.enter(now)
	defer l.mu.Unlock()
	var pulses groupPulses
	if known := l.groups[g.Name]; known != nil {
		pulses = *known
	}
	listened := min(now.Sub(leadsSince), now.Sub(l.resumed), now.Sub(pulses.since))
	v := make(View, len(g.Members))
	for id := range g.Members {
		var p pulse
		if known := pulses.brokers[id]; known != nil {
			// Only a slave in the set can owe records: the master's log is the reference, and others must catch up to join.
			if id == g.Master || !slices.Contains(g.InSync, id) {
				known.owed = 0
			}
			p = *known
		}
		if id == g.Master && p.heard.IsZero() {
			p.TimeoutMillis = g.MasterTimeoutMs
		}
		alive, closed := p.alive(now), !p.closed.IsZero()
		v[id] = sign{
			alive: alive, closed: closed, answered: now.Sub(p.answered) < answerTime, shrunk: p.MaxOffset < p.owed,
			leased:   alive || (listened < p.timeout() && leadsSince.Sub(p.closed) > handoverTime),
			expected: !alive && !closed && now.Sub(pulses.since) < settleTime,
			unheard:  p.heard.IsZero(), confirmed: p.ConfirmOffset > 0, keepsSetFrom: p.KeepsSetFrom,
			epoch: p.Epoch, maxOffset: p.MaxOffset, priority: p.ElectionPriority, timeoutMs: p.TimeoutMillis, topics: p.Topics,
		}
	}
	rival := l.rival(g, v, now)
	for id, s := range v {
		if s.maxOffset <= 0 {
			s.rival = rival
			v[id] = s
		}
	}
	return v
}
