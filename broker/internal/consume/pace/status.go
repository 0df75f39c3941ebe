package pace

import (
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/remoting"
)

// Status returns what holds a group back now, or nil. The Service may be nil.
func (s *Service) Status(group string) *remoting.GroupPace {
	g := s.Gate(group)
	if g == nil {
		return nil
	}
	g.mu.Lock()
	settings := g.settings.At(clock.WallMillis(s.opts.Clock))
	g.mu.Unlock()
	if settings.IsZero() {
		return nil
	}
	status := &remoting.GroupPace{MaxReceiveTPS: settings.PerSecond}
	if settings.Limit < float64(settings.PerSecond) {
		status.ExactReceiveTPS = settings.Limit
	}
	if settings.Until != 0 {
		status.Paused = new(pauseOf("", settings.Until))
	}
	for _, id := range slices.Sorted(maps.Keys(settings.Members)) {
		status.PausedMembers = append(status.PausedMembers, pauseOf(id, settings.Members[id]))
	}
	return status
}

// RanShort reports whether a group's limit has kept a poll waiting within the last ms.
func (s *Service) RanShort(group string, ms int64) (short bool) {
	if g := s.Gate(group); g != nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		if b := g.bucket; b != nil {
			b.change(func() { short = b.shortUntil > 0 && s.opts.Clock.NowMillis()-b.shortUntil < ms })
		}
	}
	return short
}

func pauseOf(clientID string, until int64) remoting.Pause {
	if until == subscription.Forever {
		until = 0
	}
	return remoting.Pause{ClientID: clientID, UntilMs: until}
}
