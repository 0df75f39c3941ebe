package homes

import (
	"context"
	"hash/crc32"
	"strings"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/broker/internal/cluster/peers"
)

// Placing is the part of a view that a send with a dedup key needs. Unlike timer keys, dedup keys never move.
type Placing struct {
	Homes   uint32   // identifies the homes, and is not 0
	Holders []string // the other groups that hold dedup keys taken under other homes
	Serial  uint64   // changes whenever the view was dropped
}

var serials atomic.Uint64

// identify returns a checksum of the homes. The result is stored with the dedup keys, so the formula must never change.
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

// Of returns a function that maps a topic's keys to their homes under the current view.
func (s *Service) Of(ctx context.Context, topic string) (homeOf func(key string) string, err error) {
	v, err := s.agreed(ctx, s.topic(topic))
	if err != nil {
		return nil, err
	}
	return func(key string) string { return peers.Choose(v.homes, topic, key) }, nil
}

// AllHere reports whether this group is the home of all keys. Call it only from the store callback of Here or Place.
func (s *Service) AllHere(topic string, keys []string) bool {
	v := s.topic(topic).view.Load()
	for _, key := range keys {
		if v != nil && peers.Choose(v.homes, topic, key) != s.opts.Peers.Self {
			return false
		}
	}
	return true
}
