package session

import (
	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/proxy/internal/liteset"
	"github.com/wheelmq/wheelmq/remoting"
)

// LiteSet returns the client's lite topics. A client has one group and one parent; another pair replaces the set.
func (s *Session) LiteSet(group, topic string, wildcard bool) *liteset.Set {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lite != nil && s.lite.Is(group, topic) {
		return s.lite
	}
	s.closeLiteSet()
	opts := &s.table.opts
	s.lite = liteset.New(liteset.Options{
		ClientID: s.ClientID, Group: group, Topic: topic, Wildcard: wildcard,
		Client: s.Client, Cluster: opts.Cluster, Memory: opts.Memory, Log: opts.Log,
	})
	if s.ended {
		s.closeLiteSet()
	}
	return s.lite
}

// closeLiteSet is called with s.mu held.
func (s *Session) closeLiteSet() {
	if s.lite != nil {
		s.lite.Close()
	}
}

// currentLiteSet returns nil unless the client is a lite consumer.
func (s *Session) currentLiteSet() *liteset.Set {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lite
}

// unsubscribeLite tells the client that another member of its exclusive group has taken a lite topic.
func (s *Session) unsubscribeLite(request *remoting.Command) error {
	var notice remoting.NotifyUnsubscribeLiteRequest
	if err := remoting.DecodeHeader(&request.Ext, &notice); err != nil {
		return err
	}
	if set := s.currentLiteSet(); set != nil {
		set.Evict(notice.LiteTopic)
	}
	return s.push(&v2.TelemetryCommand{Command: &v2.TelemetryCommand_NotifyUnsubscribeLiteCommand{
		NotifyUnsubscribeLiteCommand: &v2.NotifyUnsubscribeLiteCommand{LiteTopic: notice.LiteTopic},
	}})
}
