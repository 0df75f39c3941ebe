package lanes

import (
	"context"
	"fmt"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
)

// isOrdinary reports whether a former lane gets a record as an ordinary group. That is every record after the release,
// except for the retries of what the group has received as a lane.
func (s *Service) isOrdinary(r *row, stored string, v *message.View) bool {
	if r.Released == 0 || v.CommitLogOffset < r.Released {
		return false
	}
	sp := r.last()
	if sp == nil || !isRetry(stored) || v.CommitLogOffset >= sp.RetriesTo {
		return true
	}
	return string(laneOf(v)) != sp.Name || s.earliestSource(v) >= r.Released
}

// earliestSource returns the lowest log offset that a retry is known to stem from.
func (s *Service) earliestSource(v *message.View) int64 {
	at := v.CommitLogOffset
	if source, ok := due.SourceOf(v.Properties, s.opts.Store.Epoch()); ok {
		at = source
	}
	if v.ReconsumeTimes == 0 {
		return at // a resend begins a new delivery, although it still names its original
	}
	id, _ := message.PropertyGet(v.Properties, message.PropertyOriginMessageID)
	if host, original, err := message.ParseOffsetID(string(id)); err == nil && host == v.StoreHost {
		at = min(at, original)
	}
	return at
}

// endRelease ends a former lane's claim on retries once no more can come: the members hold nothing, and no retry waits.
func (s *Service) endRelease(ctx context.Context, g *group, now int64, p *due.Plan) error {
	r := g.row.Load()
	if r.Released == 0 || !r.claimsRetries() {
		return nil
	}
	if s.expectsRetries(g, now) {
		p.WakeAtWire(s.opts.WireClock.NowMillis() + membersPollMs)
		return nil
	}
	r = r.clone()
	r.endRetries()
	return s.write(ctx, r)
}

// expectsRetries reports whether the messages of a closed span may still become retries.
func (s *Service) expectsRetries(g *group, now int64) bool {
	r := g.row.Load()
	return r.holds() || s.waitingRetries(r) > 0 || now < g.returnBy // a new master may not have counted the waiting retries yet
}

// waitingRetries counts the retries of a lane's group that are not due yet.
func (s *Service) waitingRetries(r *row) (n int64) {
	names := s.retryTopics(r)
	delayed := s.opts.DelayedIn(names)
	for _, name := range names {
		n += delayed[name]
	}
	return n
}

// Holds says why the retries that wait for a topic must not move to another broker group, which could not tell a former
// lane's retries from the ordinary group's.
func (s *Service) Holds(stored string) error {
	name, retry := topicname.CutRetry(stored)
	if r := s.rowOf(name); retry && r != nil && r.Released != 0 && r.claimsRetries() {
		return fmt.Errorf("the retries of the former lane %s remain on this broker until they are due", name)
	}
	return nil
}
