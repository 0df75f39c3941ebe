package retries

import (
	"bytes"
	"iter"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/broker/internal/consume/copies"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
)

// owner is a group that a retry topic may be named after.
type owner struct {
	group string
	topic string // that it pops; "" if it pulls
}

// readings yields every owner that the name of a retry topic can mean.
func readings(name string) iter.Seq[owner] {
	return func(yield func(owner) bool) {
		rest, ok := topicname.CutRetry(name)
		if !ok {
			return
		}
		if group, topic, ok := topicname.SplitRetry(name); ok {
			yield(owner{group, topic})
			return
		}
		if !yield(owner{group: rest}) {
			return
		}
		for at := 1; at < len(rest)-1; at++ {
			if rest[at] == '_' && !yield(owner{rest[:at], rest[at+1:]}) {
				return
			}
		}
	}
}

// claims reports whether an owner exists, and so may have retries in the topic name.
func (s *Service) claims(o owner, name string) bool {
	if s.opts.Groups.Get(o.group) == nil {
		return false
	}
	return o.topic == "" || s.opts.Topics.GetString(o.topic) != nil || s.hasRead(o.group, name)
}

// hasRead reports whether a group has an offset in a topic.
func (s *Service) hasRead(group, name string) bool {
	for _, q := range s.opts.Store.Queues(name) {
		if s.opts.Offsets.Query([]byte(group), []byte(name), q.QueueID()) >= 0 {
			return true
		}
	}
	return false
}

// ReadAs returns the name under which a group reads a message of the topic origin: that topic, or one of the message's
// light queues. A pop finds only the retries of the name that it asks for.
func (s *Service) ReadAs(group, origin string, v *message.View) string {
	list, _ := message.PropertyGet(v.Properties, lightname.PropertyNames)
	names := strings.Split(string(list), ",")
	noted, _ := message.PropertyGet(v.Properties, copies.PropertyReadFrom)
	if lightname.Is(noted) && string(v.Topic) == message.PrefixDLQ+group && slices.Contains(names, string(noted)) {
		return string(noted)
	}
	for _, name := range names {
		if lightname.Is(name) && s.hasRead(group, name) && !s.hasRead(group, origin) {
			return name
		}
	}
	return origin
}

// uses reports whether an owner exists and may have waiting retries in the topic name. The broker gives a group an
// offset with its first pop retry.
func (s *Service) uses(o owner, name string) bool {
	return s.opts.Groups.Get(o.group) != nil && (o.topic == "" || s.hasRead(o.group, name))
}

// Shared reports whether another group claims the name of a group's retry topic.
func (s *Service) Shared(group, name string) bool {
	if rescuing := s.rescuing.Load(); rescuing != nil && *rescuing == name {
		return true
	}
	for o := range readings(name) {
		if o.group != group && s.claims(o, name) {
			return true
		}
	}
	return false
}

// namedAfter returns the existing retry topics whose name can mean a group.
func (s *Service) namedAfter(group string) []string {
	return slices.DeleteFunc(s.opts.Topics.RetryTopics(message.PrefixRetry+group), func(name string) bool {
		return !slices.ContainsFunc(slices.Collect(readings(name)), func(o owner) bool { return o.group == group })
	})
}

// Ambiguous reports whether a topic is a retry topic whose name can mean several groups.
func Ambiguous(name string) bool {
	return topicname.IsRetry(name) && strings.Contains(name, "_") && !strings.Contains(name, "+")
}

// IsForeign reports whether a record of a retry topic is the retry of another group. It is false if the record does
// not show its group.
func IsForeign(v *message.View, group string) bool {
	name := bytes.TrimPrefix(v.Topic, []byte(message.PrefixRetry))
	origin, retried := message.PropertyGet(v.Properties, message.PropertyRetryTopic)
	// A retry of a pull waited for this very topic. Its ORIGIN_GROUP, if any, is from an earlier life.
	if target, _ := message.PropertyGet(v.Properties, message.PropertyRealTopic); retried && bytes.Equal(target, v.Topic) {
		return string(name) != group
	}
	if popper, ok := message.PropertyGet(v.Properties, message.PropertyOriginGroup); ok {
		rest, named := bytes.CutPrefix(name, popper)
		if named && (len(rest) == 0 || rest[0] == '_') {
			return string(popper) != group
		}
	}
	// An operator sent it again, or an older RocketMQ retried a pop.
	if _, popped := message.PropertyGet(v.Properties, message.PropertyFirstPopTime); popped || !retried || len(name) <= len(group) {
		return false
	}
	return !bytes.Equal(name[len(group)+1:], origin)
}
