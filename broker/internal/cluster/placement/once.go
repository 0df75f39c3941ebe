package placement

import (
	"context"
	"net/netip"

	"github.com/wheelmq/wheelmq/broker/internal/admit/dedup"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/base/calllimit"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// homed returns the topic's configuration if a dedup key on this message would have a home, and nil otherwise.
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

// firstKey returns the key that decides a send's home, or "". For a batch it returns the first such key.
func (s *Service) firstKey(command *remoting.Command, h *remoting.SendMessageRequest) string {
	if b := s.batchOf(command, h); b != nil {
		return b.placing()[0]
	}
	key, _ := s.keyOf(string(h.Topic), h, command.Code)
	return key
}

// Resend serves a send again that has waited here for the table of dedup keys. The homes may have changed meanwhile. The
// send does not queue behind other sends with the same key, because those may be waiting for this send.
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
