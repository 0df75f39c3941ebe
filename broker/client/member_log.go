package client

import (
	"net/netip"
	"sync"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

// The rate limit of a memberLog. Each host has its own share in each group, so that a crash loop hides no other process.
const (
	logWindowMs    = 60_000
	maxLinesOfHost = 10
	maxLines       = 1000
)

// A memberLog logs the members that join and leave consumer groups. Those changes happen on event loops, so another goroutine
// writes the lines.
type memberLog struct {
	log   logrus.FieldLogger
	clock clock.Clock
	wake  tasks.Signal

	mu       sync.Mutex // guards the fields below
	endMs    int64      // of the current window
	lines    int        // in the window
	byHost   map[groupHost]int
	pending  []memberEvent
	omitted  int
	reportMs int64 // when omitted is logged
}

type groupHost struct {
	group string
	host  netip.Addr
}

type memberEvent struct {
	text, group, clientID string
	addr                  netip.AddrPort
}

func (l *memberLog) add(text, group string, m *Member, nowMs int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if nowMs >= l.endMs {
		l.endMs = nowMs + logWindowMs
		l.lines = 0
		l.byHost = make(map[groupHost]int)
	}
	key := groupHost{group, m.addr.Addr()}
	if l.byHost[key] >= maxLinesOfHost || l.lines >= maxLines || len(l.pending) >= maxLines {
		l.omitted++
		if l.omitted == 1 {
			l.reportMs = l.endMs
		}
	} else {
		l.byHost[key]++
		l.lines++
		l.pending = append(l.pending, memberEvent{text, group, m.ClientID, m.addr})
	}
	l.wake.Wake()
}

// write logs the pending lines, and once in a window the number of omitted ones. It returns when to call it again.
func (l *memberLog) write() (nextMs int64) {
	now := l.clock.NowMillis()
	l.mu.Lock()
	events, omitted := l.pending, 0
	l.pending, nextMs = nil, clock.Never
	if l.omitted > 0 && now >= l.reportMs {
		omitted, l.omitted = l.omitted, 0
	} else if l.omitted > 0 {
		nextMs = l.reportMs
	}
	l.mu.Unlock()
	for _, e := range events {
		l.log.WithFields(logrus.Fields{"group": e.group, "clientId": e.clientID, "remote": e.addr.String()}).Info(e.text)
	}
	if omitted > 0 {
		l.log.WithField("count", omitted).Info("more consumers joined or left than were logged; wheelmq groups GROUP lists the recent ones")
	}
	return nextMs
}
