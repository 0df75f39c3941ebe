package changes

import (
	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/internal/model/change"
	"github.com/wheelmq/wheelmq/message"
)

// CatchUp makes a slave apply the records that it has published.
func (s *Service) CatchUp() {
	s.applying.Lock()
	defer s.applying.Unlock()
	s.catchUp()
}

// catchUp implements CatchUp. The caller holds applying.
func (s *Service) catchUp() {
	s.mu.Lock()
	following := s.standby && s.running
	s.mu.Unlock()
	if !following {
		return
	}
	once, end := false, s.opts.Store.Published()
	count := s.apply(s.applied.Load(), end, func(k *kind, c logged) error {
		once = once || k.once()
		return k.apply(c)
	})
	s.applied.Store(end)
	if count > 0 {
		s.mu.Lock()
		s.edited()
		s.mu.Unlock()
	}
	if once {
		s.saveDone()
	}
}

// logged is a change with the log range of its record.
type logged struct {
	change.Read
	offset, end int64
}

// read returns the changes in the log range [from, to).
func (s *Service) read(from, to int64) (list []logged) {
	unread, _ := s.opts.Store.Walk(s.queue(), from, to, func(v *message.View) error { // the visit cannot fail
		changes, err := change.Parse(v)
		if err != nil {
			s.missed(err, logrus.Fields{"offset": v.CommitLogOffset})
		}
		for _, c := range changes {
			list = append(list, logged{c, v.CommitLogOffset, v.CommitLogOffset + int64(v.Size)})
		}
		return nil
	})
	if unread > 0 {
		s.missed(errUnreadable, logrus.Fields{"from": from, "to": to})
	}
	return list
}

// apply passes the changes in the log range [from, to) to use, and returns their number. Unknown
// kinds, which a later release has written, are skipped.
func (s *Service) apply(from, to int64, use func(*kind, logged) error) int {
	list := s.read(from, to)
	for _, c := range list {
		k := s.kinds[c.Kind]
		if k == nil {
			continue
		}
		if err := use(k, c); err != nil {
			s.missed(err, logrus.Fields{"kind": c.Kind, "name": c.Name})
		}
	}
	return len(list)
}

func (k *kind) apply(c logged) error {
	if err := k.setRow(c); err != nil || k.then == nil {
		return err
	}
	return k.then(c.Read, c.offset)
}

func (k *kind) setRow(c logged) error {
	k.last = c.end
	if k.set == nil || c.offset < k.copied {
		return nil
	}
	return k.set(rows{c.Name: c.Row})
}

// restore is the part of apply that brings a snapshot up to date.
func (k *kind) restore(c logged) error {
	if !k.snapshot {
		return nil
	}
	return k.setRow(c)
}

// finish applies a change that restore does not complete.
func (k *kind) finish(c logged) error {
	if !k.once() {
		return nil
	}
	return k.apply(c)
}

// missed reports a change that is not applied. A slave then copies its master's rows again.
func (s *Service) missed(err error, where logrus.Fields) {
	s.gaps.Add(1)
	s.opts.Log.WithError(err).WithFields(where).Error("cannot apply a change from the log")
}
