package rig

import (
	"sync"
	"sync/atomic"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// AnyTopics is the topic table of a delay service. It has every topic that was not removed.
type AnyTopics struct{ byName sync.Map }

// Get implements due.Topics.
func (a *AnyTopics) Get(name []byte) *topic.Config {
	config, ok := a.byName.Load(string(name))
	if !ok {
		config, _ = a.byName.LoadOrStore(string(name), &topic.Config{TopicName: string(name)})
	}
	return config.(*topic.Config)
}

// Set replaces a topic.
func (a *AnyTopics) Set(config *topic.Config) { a.byName.Store(config.TopicName, config) }

// Remove makes Get return nil for a topic.
func (a *AnyTopics) Remove(name string) { a.byName.Store(name, (*topic.Config)(nil)) }

// BusyTopic holds the name of a topic that takes no due messages, or nil.
type BusyTopic struct{ atomic.Pointer[string] }

// Check is a hook of an appender.
func (b *BusyTopic) Check(r *message.Record, origin appender.Origin) error {
	if name := b.Load(); origin == appender.FromScheduler && name != nil && r.Topic == *name {
		return &remoting.Error{Code: remoting.SystemBusy, Remark: "busy"}
	}
	return nil
}
