package auth

import (
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
)

// A Need is one permission that a request requires.
type Need struct {
	Name    []byte
	Type    ResourceType
	Actions Actions // one of them is enough
	// Private marks a Get that returns messages or group members. ACL 1.0 has no Get: it requires SUB for
	// these and lets every account read the rest.
	Private bool
	// Explicit marks a Pub that asks for more than a plain message, so the allowance for traces does not cover it.
	Explicit bool
}

// OnTopic returns the need for a topic. A retry topic counts as its consumer group, because writing a retry is part of
// consuming. The queue of a lite topic counts as the parent topic.
func OnTopic(name []byte, actions Actions) Need {
	if parent, lite := lightname.Parent(name); lite {
		return Need{Type: Topic, Name: parent, Actions: actions}
	}
	group, retry := topicname.CutRetry(name)
	if !retry {
		return Need{Type: Topic, Name: name, Actions: actions}
	}
	if actions&Pub != 0 {
		actions = actions&^Pub | Sub
	}
	return OnGroup(group, actions)
}

// OnGroup returns the need for a consumer group.
func OnGroup(name []byte, actions Actions) Need {
	return Need{Type: Group, Name: name, Actions: actions}
}

// WritesTrace reports whether the need is that of a client which sends its message trace.
func (n Need) WritesTrace() bool {
	return n.Type == Topic && n.Actions&Pub != 0 && !n.Explicit && string(n.Name) == message.TopicTrace
}

// A Verdict is the answer to a Need. The zero value refuses.
type Verdict uint8

// The verdicts.
const (
	NoMatch Verdict = iota
	Allowed
	Denied
	DeniedByDefault // by a catch-all entry of the Default policy
	AdminOnly       // ACL 1.0
)
