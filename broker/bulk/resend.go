package bulk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/internal/admit/unverified"
	"github.com/wheelmq/wheelmq/broker/internal/consume/copies"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/internal/model/property"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// Resent locates the copy of a message that was sent again.
type Resent struct {
	Topic       string `json:"topic"`
	OffsetMsgID string `json:"offsetMsgId"`
}

// Origin returns the topic that a message was first sent to. It is empty for a retry or dead letter that names none.
func Origin(v *message.View) []byte {
	if _, derived := topic.GroupOf(string(v.Topic)); !derived {
		return v.Topic
	}
	return message.PropertyValue(v.Properties, message.PropertyRetryTopic)
}

// SendAgain copies a stored message, named by either of its IDs, and returns when the copy is durable. With a group,
// or for a dead letter, only that group receives it; otherwise every subscriber of its topic does.
func (s *Service) SendAgain(id, group, user string) (Resent, error) {
	return s.SendAgainFrom(id, "", group, user)
}

// SendAgainFrom is SendAgain for the message that was sent to the topic origin. That may be "" if only one has the ID.
func (s *Service) SendAgainFrom(id, origin, group, user string) (Resent, error) {
	offset, err := s.locate(id, origin, group)
	if err != nil {
		return Resent{}, err
	}
	var v message.View
	var sent Resent
	unread := s.opts.Store.With(offset, 0, &v, func() {
		if owner, dead := topicname.CutDeadLetter(string(v.Topic)); dead {
			group = cmp.Or(group, owner)
			var release func()
			if release, err = s.keep(Resend); err != nil {
				return
			}
			defer release()
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		sent, err = s.send(&v, group, nil)
	})
	if err := errors.Join(unread, err); err != nil {
		return Resent{}, fmt.Errorf("%w: %w", ErrState, err)
	}
	s.opts.Log.WithFields(logrus.Fields{"id": id, "topic": sent.Topic, "copy": sent.OffsetMsgID, "user": user}).
		Info("message sent again")
	end := s.opts.Store.LogEnd()
	if err := s.save(); err != nil {
		return sent, err
	}
	if err := s.opts.Store.AwaitAcknowledged(context.Background(), end); err != nil { // a retry would send a second copy
		return sent, remoting.Errorf(remoting.FlushSlaveTimeout, "the message was sent again, but a failover may undo it: %v", err)
	}
	return sent, nil
}

// Origins returns the topics that have a message which SendAgain would take for an ID.
func (s *Service) Origins(id, group string) []string {
	return slices.Sorted(maps.Keys(s.locateAll(id, group)))
}

// RefuseAmbiguous returns an error that wraps ErrState if the origins of an ID are several topics.
func RefuseAmbiguous(id string, origins []string) error {
	if origins = slices.Compact(slices.Sorted(slices.Values(origins))); len(origins) > 1 {
		return fmt.Errorf("%w: the ID %q is in the topics %s; name the topic", ErrState, id, strings.Join(origins, ", "))
	}
	return nil
}

// locate returns the log offset of the only message with an ID, or of that of a topic.
func (s *Service) locate(id, origin, group string) (int64, error) {
	offsets := s.locateAll(id, group)
	origins := slices.DeleteFunc(slices.Collect(maps.Keys(offsets)), func(name string) bool { return origin != "" && name != origin })
	if len(origins) == 0 {
		return 0, fmt.Errorf("a delivered message with the ID %q %w", id, ErrNotFound)
	}
	return offsets[origins[0]], RefuseAmbiguous(id, origins)
}

// locateAll returns the log offsets of the messages with an ID, by origin. For a client's ID it prefers the group's dead
// letter to the original.
func (s *Service) locateAll(id, group string) map[string]int64 {
	offsets := make(map[string]int64)
	var v message.View
	host, offset, err := message.ParseOffsetID(id)
	check := func() {
		if v.StoreHost == host && s.queueOf(&v) != nil {
			offsets[string(Origin(&v))] = offset
		}
	}
	if err == nil && s.opts.Store.With(offset, 0, &v, check) == nil && len(offsets) > 0 {
		return offsets
	}
	var names []string
	for _, name := range s.opts.Store.QueueTopics() {
		if _, derived := topic.GroupOf(name); !derived && !internal(name) {
			names = append(names, name)
		}
	}
	for _, name := range append(names, message.PrefixDLQ+group) {
		s.newest(offsets, name, id)
	}
	if upper := message.UpperID(id); len(offsets) == 0 && upper != "" {
		return s.locateAll(upper, group)
	}
	return offsets
}

// newest enters the log offsets of a topic's last records with a client's message ID, by origin.
func (s *Service) newest(offsets map[string]int64, name, id string) {
	for v := range copies.WithID(s.opts.Store, name, id) {
		origin := string(Origin(v))
		// The copy of a hand-over has lost the light queues of its original.
		if _, found := offsets[origin]; !found || !message.IsAddressed(message.TagsCode(name, v.Properties)) {
			offsets[origin] = v.CommitLogOffset
		}
	}
}

// internal reports whether the records of a topic were never delivered to a consumer.
func internal(name string) bool {
	return topicname.Is(name, topicname.Internal) || name == message.TopicTrace
}

// send appends a copy of v with all its retries left, for one group or, if that is "", for all. It marks a dead
// letter whose own group receives the copy. The caller holds mu.
func (s *Service) send(v *message.View, group string, tag []byte) (Resent, error) {
	target, err := s.target(v, group)
	if err != nil {
		return Resent{}, refusal{err}
	}
	if group == "" {
		if v, err = unverified.Resolve(s.opts.Store, v); err != nil {
			return Resent{}, refusal{fmt.Errorf("%w; send it to its group instead, or send the original with wheelmq resend ID", err)}
		}
	}
	rec := copies.Into(s.opts.Store, target, v, property.Resend, nil)
	rec.ReconsumeTimes = 0
	if group != "" {
		rec.Properties = message.PropertyAppend(rec.Properties, message.PropertyRetryTopic, Origin(v))
	}
	if tag != nil {
		rec.Properties = message.PropertyAppend(rec.Properties, message.PropertyJob, tag)
	}
	res, _, err := s.opts.Appender.Put(&rec, appender.FromScheduler, nil)
	if err != nil {
		return Resent{}, err
	}
	s.opts.Counted(rec.Topic, int64(res.Size))
	if owner, dead := topicname.CutDeadLetter(v.Topic); dead && (group == "" || group == string(owner)) {
		s.markResent(v)
	}
	return Resent{rec.Topic, string(message.AppendOffsetID(nil, rec.StoreHost, res.CommitLogOffset))}, nil
}

func (s *Service) target(v *message.View, group string) (config *topic.Config, err error) {
	name := string(Origin(v))
	switch {
	case name == "":
		return nil, fmt.Errorf("the message at offset %d of %s has no original topic", v.QueueOffset, v.Topic)
	case internal(name):
		return nil, fmt.Errorf("a record of %s cannot be sent again; fire a pending message, redrive a parked one", name)
	case group != "":
		if s.opts.ReadAs != nil {
			name = s.opts.ReadAs(group, name, v)
		}
		// A producer can set ORIGIN_GROUP, but not 1ST_POP_TIME.
		popper, _ := message.PropertyGet(v.Properties, message.PropertyOriginGroup)
		_, popped := message.PropertyGet(v.Properties, message.PropertyFirstPopTime)
		if name, err = s.opts.RetryTopic(group, name, popped && string(popper) == group && !unverified.Is(v)); err != nil {
			return nil, err
		}
	}
	if config = s.opts.Topics.Get([]byte(name)); config == nil || config.Perm&topic.PermWrite == 0 || topic.Rule([]byte(name)).NoSend {
		return nil, fmt.Errorf("topic %q does not exist or is not writable", name)
	}
	return config, nil
}
