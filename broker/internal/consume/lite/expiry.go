package lite

import (
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/store"
)

const minuteMs = 60_000

// expiry plans the scans for idle lite topics. Each scan finds the next time of expiry, and no scan runs before that time.
type expiry struct {
	since   atomic.Int64 // the start or the promotion, on the message clock
	stale   atomic.Bool  // topics or settings have changed
	parents map[string]*expiring
}

// expiring is a parent whose lite topics expire. Only the loop uses it.
type expiring struct {
	idleMs int64 // a lite topic expires after this time without a send
	next   int64 // when the next scan is due

	// The running scan.
	after           string
	oldest          int64 // last send of a lite topic that stays
	expired, unread int64
}

func (s *Service) replanExpiry() {
	s.expiry.stale.Store(true)
	s.loop.Wake()
}

// idleMs returns the time without a send after which the lite topics of a parent expire, or 0 for never.
func (s *Service) idleMs(parent *topic.Config) int64 {
	if parent == nil || !topic.IsLite(parent) || topic.LiteExpiration(parent) <= 0 {
		return 0
	}
	return max(topic.LiteExpiration(parent)*minuteMs, s.settings.Load().MinIdleMs)
}

// planExpiry finds the parents whose lite topics expire.
func (s *Service) planExpiry() {
	parents := make(map[string]*expiring)
	for _, config := range s.opts.Topics.Rows() {
		idleMs := s.idleMs(config)
		if idleMs == 0 {
			continue
		}
		e := s.expiry.parents[config.TopicName]
		if e == nil || e.idleMs != idleMs {
			e = &expiring{idleMs: idleMs}
		}
		parents[config.TopicName] = e
	}
	s.expiry.parents = parents
}

// expire takes one step of each scan that is due.
func (s *Service) expire(now int64, plan *due.Plan) {
	if s.expiry.stale.Swap(false) {
		s.planExpiry()
	}
	// After an outage the consumers get time to read their backlog.
	earliest := s.expiry.since.Load() + s.settings.Load().MinIdleMs
	for parent, e := range s.expiry.parents {
		switch {
		case now < max(e.next, earliest):
		case s.idleMs(s.opts.Topics.GetString(parent)) != e.idleMs:
			s.replanExpiry()
			return
		default:
			s.expireStep(parent, e, now)
		}
		plan.WakeAt(max(e.next, earliest))
	}
}

func (s *Service) expireStep(parent string, e *expiring, now int64) {
	if e.after == "" {
		e.oldest = now
	}
	prefix, idleSince := lightname.PrefixOf(parent), now-e.idleMs
	idle := make(map[string]store.LightQueue)
	var step scanStep
	err := s.opts.Store.EachLight(prefix, e.after, func(name string, q store.LightQueue) bool {
		if q.LastStored <= idleSince {
			idle[name] = q
		} else {
			e.oldest = min(e.oldest, q.LastStored)
		}
		e.after = name
		return step.goesOn(len(idle))
	})
	if err == nil && len(idle) > 0 {
		err = s.deleteIdle(parent, e, idle, idleSince)
	}
	if err == nil && step.cut {
		return
	}
	// A pause of 1 ms for each lite topic makes scans rare for a large parent, and punctual for a small parent.
	pause := min(int64(s.opts.Store.LightCount(prefix)), s.settings.Load().ExpiryCheckMs)
	next := max(e.oldest+e.idleMs, now+pause, now+1)
	log := s.opts.Log.WithFields(logrus.Fields{"topic": parent, "liteTopics": e.expired, "unread": e.unread})
	if err != nil {
		log.WithError(err).Error("cannot remove expired lite topics")
		next = now + s.settings.Load().ExpiryCheckMs
	} else if e.unread > 0 {
		log.Warn("lite topics expired with unread messages, which stay in their parent topic")
	}
	*e = expiring{idleMs: e.idleMs, next: next}
}

// deleteIdle removes lite topics, unless a send comes first.
func (s *Service) deleteIdle(parent string, e *expiring, idle map[string]store.LightQueue, idleSince int64) error {
	groups := s.BoundTo(parent)
	names, lost := make([]string, 0, len(idle)), make(map[string]int64, len(idle))
	for name, q := range idle {
		names = append(names, name)
		lost[name] = s.mostUnread(groups, name, q)
	}
	deleted, err := s.opts.Store.DeleteLight(names, idleSince)
	s.changes.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range deleted {
		_, lite, _ := lightname.SplitLite(name)
		s.opts.Offsets.DeleteTopic(name)
		s.forgetLite(parent, lite)
		e.expired++
		e.unread += lost[name]
		s.expired.Add(1)
		s.expiredUnread.Add(lost[name])
		s.yield()
	}
	return err
}

// mostUnread returns the lag of the slowest group that follows a lite topic, or all messages if no group does.
func (s *Service) mostUnread(groups []*subscription.Config, name string, q store.LightQueue) int64 {
	most := int64(-1)
	for _, config := range groups {
		if at, follows := s.follows(config, name); follows {
			most = max(most, unread(q, at))
		}
	}
	if most < 0 {
		return q.Max - q.Min
	}
	return most
}
