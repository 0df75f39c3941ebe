package homes

import (
	"context"
	"hash/crc32"
	"strings"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/broker/internal/peers"
)

// Placing is what a send with a dedup key must know of its view. Such keys never move.
type Placing struct {
	Homes   uint32   // identifies the homes, and is not 0
	Holders []string // the other groups with keys that they took under other homes
	Serial  uint64   // changes whenever the view was dropped
}

var serials atomic.Uint64

// identify is stored with the keys, so it must never change.
func identify(homes []string) uint32 {
	return max(1, crc32.ChecksumIEEE([]byte(strings.Join(homes, "\x00"))))
}

// Placing describes the view under which Here, Sole or Place is calling store.
func (s *Service) Placing(topic string) Placing {
	if v := s.topic(topic).view.Load(); v != nil {
		return v.placing
	}
	return Placing{Homes: identify([]string{s.opts.Peers.Self})}
}

// Of returns the function that gives the home of a topic's keys for now.
func (s *Service) Of(ctx context.Context, topic string) (homeOf func(key string) string, err error) {
	v, err := s.agreed(ctx, s.topic(topic))
	if err != nil {
		return nil, err
	}
	return func(key string) string { return peers.Choose(v.homes, topic, key) }, nil
}

// AllHere reports whether this group is the home of all keys. Only the store of Here or Place may call it.
func (s *Service) AllHere(topic string, keys []string) bool {
	v := s.topic(topic).view.Load()
	for _, key := range keys {
		if v != nil && peers.Choose(v.homes, topic, key) != s.opts.Peers.Self {
			return false
		}
	}
	return true
}
