package placement

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"

	"github.com/wheelmq/wheelmq/broker/internal/dedup"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/calllimit"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// homed returns the topic of a message whose dedup key, if it has one, has a home. It returns nil for any other.
func (s *Service) homed(name string, props []byte) *topic.Config {
	config := s.opts.Topics.GetString(name)
	if config == nil || dedup.Exempt(name) || dedup.Ordered(config, props) || !HasHomes(s.opts.Topics, name) ||
		!s.opts.Differences.On(difference.DuplicatesDropped) {
		return nil
	}
	return config
}

// dedupKey returns the key by which a single message is checked for duplicates at its home, or "".
func (s *Service) dedupKey(name string, props []byte) string {
	config := s.homed(name, props)
	if config == nil {
		return ""
	}
	key, ok := message.PropertyGet(props, message.PropertyDedupKey)
	if !ok && topic.DedupsRetries(config) {
		key, _ = message.PropertyGet(props, message.PropertyUniqKey)
	}
	return string(key)
}

// firstKey returns the key that places a send, or the first one of a batch, or "".
func (s *Service) firstKey(command *remoting.Command, h *remoting.SendMessageRequest) string {
	if b := s.batchOf(command, h); b != nil {
		return b.placing()[0]
	}
	key, _ := s.keyOf(string(h.Topic), h, command.Code)
	return key
}

// Resend serves a send again that was placed here and has waited for the table of dedup keys. The homes may have changed
// meanwhile. It does not queue behind the sends of its key, since those may be waiting for it.
func (s *Service) Resend(ctx context.Context, frame []byte, from netip.AddrPort) (*remoting.Command, error) {
	r := &request{From: from}
	var h remoting.SendMessageRequest
	if err := remoting.Decode(frame, &r.command); err != nil {
		return nil, err
	}
	if err := h.Decode(&r.command.Ext); err != nil {
		return nil, err
	}
	key := s.firstKey(&r.command, &h)
	if key == "" {
		return s.opts.Begin(&r.command, from)(ctx)
	}
	ctx, cancel := calllimit.Context(ctx, timeout)
	defer cancel()
	return s.sendKeyed(ctx, r, string(h.Topic), key)
}

// EndElsewhere passes the end of a transaction that is unknown here on to the other groups. A producer ends it where
// it has sent the half message, which may have gone to the home of its key. Only that group accepts the request.
func (s *Service) EndElsewhere(ex *remoting.Exchange) error {
	return s.later(ex, "", func(ctx context.Context, r *request) (*remoting.Command, error) {
		groups := slices.Collect(maps.Keys(s.opts.Members.All()))
		ended := make(chan *remoting.Command, len(groups))
		var asking sync.WaitGroup
		defer asking.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		for _, group := range groups {
			asking.Go(func() {
				answer, _ := s.forward(ctx, group, r) // a group that misses the end checks with the producer
				ended <- answer
			})
		}
		for range groups {
			if answer := <-ended; answer != nil && answer.Code == remoting.Success {
				return answer, nil
			}
		}
		return s.opts.Begin(&r.command, r.From)(ctx)
	})
}
