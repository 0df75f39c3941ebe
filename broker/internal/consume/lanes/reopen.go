package lanes

import (
	"context"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/message"
)

// A message that is in flight or waits for a retry when its lane closes may reach the retry topic only after the lane has
// reopened. The base must still get it. So both spans share the new retries for a while, and each retry's source decides.

// sharesRetries reports whether a retry that arrives now may belong to the span before the open one.
func (r *row) sharesRetries() bool { return len(r.Spans) > 0 && r.last().SharedTo == endless }

// shareRetriesUntil sets the end of the range that the last two spans share.
func (r *row) shareRetriesUntil(end int64) {
	r.last().SharedTo = end
	if n := len(r.Spans); n > 1 {
		r.Spans[n-2].LateTo = end
	}
}

// ownsRetry reports whether a retry within the bounds of a span stems from that span, and not from its neighbor.
func (s *Service) ownsRetry(sp *span, v *message.View) bool {
	switch {
	case v.CommitLogOffset >= sp.RetriesTo:
		return s.earliestSource(v) < sp.RetriesTo
	case v.CommitLogOffset < sp.SharedTo:
		return s.earliestSource(v) >= sp.RetriesFrom
	}
	return true
}

// ownsRetryAt is ownsRetry for the record at a log offset. Nobody copies an unreadable record again, so any span may own it.
func (s *Service) ownsRetryAt(sp *span, at int64) (owns bool) {
	var v message.View
	err := s.opts.Store.With(at, 0, &v, func() { owns = s.ownsRetry(sp, &v) })
	return owns || err != nil
}

// endSharing gives all further retries to the open span, once none can come from an earlier one.
func (s *Service) endSharing(ctx context.Context, g *group, now int64, p *due.Plan) error {
	r := g.row.Load()
	if !r.sharesRetries() {
		return nil
	}
	if s.expectsRetries(g, now) {
		p.WakeAtWire(s.opts.WireClock.NowMillis() + membersPollMs)
		return nil
	}
	r = r.clone()
	r.shareRetriesUntil(here)
	return s.write(ctx, r)
}
