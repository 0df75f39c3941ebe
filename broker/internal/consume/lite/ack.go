package lite

import (
	"errors"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/remoting"
)

// A Receipt names one delivery of a message.
type Receipt struct {
	Group, Parent string
	Lite          []byte
	Offset        int64
	PopTime       int64
	LogOffset     int64 // of the message, or negative if the client does not say
}

var (
	errBeyondEnd  = remoting.Errorf(remoting.NoMessage, "ack offset illegal.")
	errNotInBatch = remoting.Errorf(remoting.MessageIllegal, "ack offset illegal.")
)

// find returns the message of a receipt, or nil if the receipt is stale. s.mu is held.
func (s *Service) find(r *Receipt) (*batch, *flight, error) {
	var p *pair
	if g := s.groups[groupKey{r.Group, r.Parent}]; g != nil {
		p = g.pairs[string(r.Lite)]
	}
	if p != nil && p.batch != nil {
		s.position(p)
		if p.batch == nil { // position has dropped an outdated batch
			s.review(p)
		}
	}
	if p == nil || p.batch == nil {
		if r.Offset >= s.committed(r.Group, lightname.OfLite(r.Parent, string(r.Lite))) {
			s.opts.Differences.Use(difference.LiteAcksKept)
		}
		return nil, nil, s.checkEnd(r)
	}
	b := p.batch
	f := b.flight(r.Offset)
	switch {
	case r.LogOffset >= 0 && r.LogOffset < b.born:
		return nil, nil, nil // from a deleted queue; under a virtual clock the pop times may be equal
	case f != nil && !f.done && f.popTime == r.PopTime:
		return b, f, nil
	case f != nil:
		return nil, nil, nil
	}
	if err := s.checkEnd(r); err != nil || r.Offset < b.first || r.PopTime != b.popTime {
		return nil, nil, err
	}
	return nil, nil, errNotInBatch
}

func (s *Service) checkEnd(r *Receipt) error {
	if q, _ := s.opts.Store.Light(lightname.OfLite(r.Parent, string(r.Lite))); r.Offset < 0 || r.Offset > q.Max {
		return errBeyondEnd
	}
	return nil
}

// Ack acknowledges a message, and reports whether it was in flight.
func (s *Service) Ack(r *Receipt) (acked bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b, f, err := s.find(r)
	if f == nil {
		return false, err
	}
	f.done = true
	s.changes.Add(1)
	s.update(b, s.opts.Clock.NowMillis())
	return true, nil
}

// Hide makes a message invisible until a time on the message clock, and reports whether the message was in flight. With
// suspend, the whole batch stays invisible, and the delivery uses up no attempt.
func (s *Service) Hide(r *Receipt, until int64, suspend bool) (hidden bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b, f, err := s.find(r)
	if f == nil {
		if errors.Is(err, errNotInBatch) {
			return false, nil
		}
		return false, err
	}
	f.visibleAt = until
	if suspend {
		s.opts.Differences.Use(difference.LiteDeliveriesCounted)
		b.discount(r.PopTime)
		for i := range b.flights {
			b.flights[i].visibleAt = until
		}
	}
	s.update(b, s.opts.Clock.NowMillis())
	return true, nil
}

// Flight returns the pop time of an unacknowledged message whose batch is out. name is the light queue.
func (s *Service) Flight(groupName, name string, offset int64) (popTime int64, ok bool) {
	if p := s.Progress(groupName, name, offset); p.InFlight {
		return p.PopTime, true
	}
	return 0, false
}

// Progress is what a group has done with a message at or after the group's offset.
type Progress struct {
	Deliveries      int32 // the deliveries that have used up an attempt
	Acked, InFlight bool
	PopTime, EndsAt int64 // on the wall clock; valid if InFlight
}

// Progress describes a message of a light queue.
func (s *Service) Progress(groupName, name string, offset int64) Progress {
	parent, lite, ok := lightname.SplitLite(name)
	if !ok {
		return Progress{}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	g := s.groups[groupKey{groupName, parent}]
	if g == nil || g.pairs[lite] == nil || g.pairs[lite].batch == nil {
		return Progress{}
	}
	b := g.pairs[lite].batch
	f := b.flight(offset)
	if f == nil {
		return Progress{}
	}
	p := Progress{
		Deliveries: f.times, Acked: f.done, InFlight: !f.done && f.visibleAt != 0,
		PopTime: f.popTime, EndsAt: b.endsAt + clock.WallOffsetMillis(s.opts.Clock),
	}
	if f.counts {
		p.Deliveries++
	}
	return p
}
