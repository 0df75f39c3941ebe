package lite

import "github.com/wheelmq/wheelmq/store"

// Expiry knows which messages have outlived their time to live.
type Expiry interface {
	MayExpire(topic string) bool
	Backlog(q *store.ConsumeQueue, from, to int64) (expired, firstAlive int64)
}

func (s *Service) mayExpire(name string) bool {
	return s.opts.Expiry != nil && s.opts.Expiry.MayExpire(name)
}

// passExpired counts the expired unread messages of a place, and moves the place to the first unexpired message. It may
// wait for the disk.
func (s *Service) passExpired(at *place) (expired int64) {
	if at.unread() == 0 || !s.mayExpire(at.name) {
		return 0
	}
	if q := s.opts.Store.Queue([]byte(at.name), 0); q != nil {
		expired, at.offset = s.opts.Expiry.Backlog(q, at.Max-at.unread(), at.Max)
	}
	return expired
}
