package timer

import (
	"maps"
	"slices"
	"sync"
)

// siftLimits bound one call of SiftKeys.
type siftLimits struct {
	hold int // found keys; new ones may double that
	read int // keys
}

var defaultSiftLimits = siftLimits{hold: 8192, read: 1 << 17}

// A sieve looks for certain keys of a topic. It reads the table once, in steps, and is then told of each new key.
type sieve struct {
	siftLimits
	tag     string
	wanted  func(key string) bool
	sifting sync.Mutex // held by SiftKeys

	// The lock guards the fields below. Every wanted pending key is in found, or is not less than from.
	found map[string]struct{}
	from  string
	done  bool // from is beyond all keys
}

// offer tells the sieve of a key that has become pending.
func (f *sieve) offer(key string) {
	switch {
	case !f.wanted(key):
	case len(f.found) < 2*f.hold:
		f.found[key] = struct{}{}
	default:
		f.rewind(key)
	}
}

func (f *sieve) rewind(key string) {
	if f.done || key < f.from {
		f.from, f.done = key, false
	}
}

// SiftKeys returns some of a topic's pending keys that wanted selects, and whether these are all as of the call. Calls
// with the same tag must select the same keys. They continue each other's search, so each takes bounded time and
// memory. wanted must not block, and is also called later.
func (s *Service) SiftKeys(topic, tag string, wanted func(key string) bool) (keys []string, all bool, err error) {
	if s.opts.Enabled {
		if err := s.catchUp(); err != nil {
			return nil, false, err
		}
	}
	f := s.sieveOf(topic, tag, wanted)
	f.sifting.Lock()
	defer f.sifting.Unlock()
	if err := s.dropEnded(topic, f); err != nil {
		return nil, false, err
	}
	if err := s.sift(topic, f); err != nil {
		return nil, false, err
	}
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	return slices.Sorted(maps.Keys(f.found)), f.done && s.names.sieves[topic] == f, nil
}

// sieveOf takes the lock and returns the topic's sieve. One with another tag is replaced.
func (s *Service) sieveOf(topic, tag string, wanted func(key string) bool) *sieve {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	f := s.names.sieves[topic]
	if f == nil || f.tag != tag {
		f = &sieve{siftLimits: s.names.siftLimits, tag: tag, wanted: wanted, found: make(map[string]struct{})}
		s.names.sieves[topic] = f
	}
	return f
}

// dropEnded removes the keys that are no longer pending from a sieve. It takes the lock.
func (s *Service) dropEnded(topic string, f *sieve) error {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	for _, key := range slices.Collect(maps.Keys(f.found)) {
		name := topicKey([]byte(topic), []byte(key))
		s.state.unlocked(func() { s.names.fetch(name) })
		if t, err := s.names.pending(name); err != nil {
			return err
		} else if t == nil {
			delete(f.found, key)
		}
	}
	return nil
}

// sift reads the next keys of a topic into a sieve. It takes the lock.
func (s *Service) sift(topic string, f *sieve) error {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	room := f.hold - len(f.found)
	if f.done || room <= 0 {
		return nil
	}
	v, err := s.view(topic)
	if err != nil {
		return err
	}
	prefix, from := topicKey([]byte(topic), nil), f.from
	f.done = true // until a new key or the end of this step rewinds it
	var found []string
	read, stopped := 0, false
	s.state.unlocked(func() {
		defer v.close()
		err = v.each(rowName, prefix, prefix+from, func(t *named) bool {
			from = t.name[len(prefix):]
			read++
			stopped = read > f.read || len(found) == room
			if !stopped && f.wanted(from) {
				found = append(found, from)
			}
			return !stopped
		})
	})
	for _, key := range found {
		f.found[key] = struct{}{}
	}
	if stopped || err != nil {
		f.rewind(from)
	}
	return err
}
