package processor

import (
	"slices"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/broker/internal/consume/retries"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
)

const (
	messageTypeAttribute    = "message.type"
	priorityType            = "PRIORITY"
	priorityFactorAttribute = "priority.factor"
)

// byPriority reports whether a pop reads the queues of a topic with priorities in their order. The
// group's priority.factor is the percentage of pops that do, so that low ones do not starve.
func (r *popPoll) byPriority(dice int) bool {
	if r.order || r.topic.Attributes[messageTypeAttribute] != priorityType {
		return false
	}
	factor, err := strconv.Atoi(r.group.Attributes[priorityFactorAttribute])
	return err != nil || dice < factor
}

// readsRetries reports whether a pop reads the group's retry topics. An ordered pop makes no retries, but the group may
// have retries from earlier pops without order.
func (r *popPoll) readsRetries() bool {
	return !r.order || r.p.opts.Differences.On(difference.RetriesFollowTheGroup)
}

// owner returns want.owner for a stored topic that the pop reads.
func (r *popPoll) owner(stored string) string {
	if stored != r.topic.TopicName && retries.Ambiguous(stored) {
		return r.group.GroupName
	}
	return ""
}

// readRetries reads the group's retry topics of both name formats, the configured one first.
func (r *popPoll) readRetries(shift int) {
	separators := [...]byte{'_', '+'}
	if r.p.settings.Load().RetryV2 {
		slices.Reverse(separators[:])
	}
	for _, separator := range separators {
		if config := r.retryTopic(separator); config != nil {
			r.readTopic(config, shift)
		}
	}
}

// retryFlag returns a stored topic's flag in handles and reply headers. Clients derive the flag from the name alone, also
// when they pop a retry topic directly.
func retryFlag(topicName string) byte {
	switch {
	case !topicname.IsRetry(topicName):
		return '0'
	case strings.Contains(topicName, "+"):
		return '2'
	}
	return '1'
}

func popRetryTopics(group, topicName string) []string {
	return []string{pop.RetryTopic(group, topicName, false), pop.RetryTopic(group, topicName, true)}
}

// retryTopic writes the name of a retry topic of the pop to r.name, and returns the topic if it exists and may be read.
func (r *popPoll) retryTopic(separator byte) *topic.Config {
	r.name = append(append(r.name[:0], message.PrefixRetry...), r.group.GroupName...)
	r.name = append(append(r.name, separator), r.topic.TopicName...)
	if config := r.p.opts.Topics.Get(r.name); config != nil && config.Perm&topic.PermRead != 0 {
		return config
	}
	return nil
}

// rewriteRetries gives the retries in Parts[parts:] their original topic and a handle, which clients cannot derive.
func (r *popPoll) rewriteRetries(cursor int64, parts int) {
	for i, part := range r.reply.Parts[parts:] {
		v, err := message.Parse(part)
		if err != nil {
			// The store has validated the record, so deliver the record unchanged.
			r.p.opts.Log.WithError(err).WithField("topic", r.source.key.Topic).Error("cannot parse a message of a retry topic")
			continue
		}
		r.reply.Parts[parts+i] = r.original(&v, cursor)
		r.reply.OnHeap = true
	}
}

// original encodes a retry with the topic and the handle that its consumer sees.
func (r *popPoll) original(v *message.View, cursor int64) []byte {
	props := make([]byte, 0, len(v.Properties)+96)
	var handle [128]byte
	props = message.PropertySet(props, v.Properties, message.PropertyPopCK, r.appendHandle(handle[:0], cursor, v.QueueID, v.QueueOffset))
	rec := v.RecordFor(r.topic.TopicName, v.QueueID, props)
	rec.PreparedTransactionOffset = v.PreparedTransactionOffset
	b := make([]byte, message.EncodedLen(&rec))
	message.Encode(b, &rec)
	message.Patch(b, v.QueueOffset, v.CommitLogOffset, v.StoreTimestamp)
	return b
}

// appendHandle appends a receipt handle: ckQueueOffset popTime invisibleTime reviveQid retryFlag brokerName queueId
// msgQueueOffset.
func (r *popPoll) appendHandle(dst []byte, cursor int64, queueID int32, queueOffset int64) []byte {
	for _, n := range [...]int64{cursor, r.popTime, r.invisibleMs, int64(r.reviveQid)} {
		dst = append(strconv.AppendInt(dst, n, 10), ' ')
	}
	dst = append(append(dst, retryFlag(r.source.key.Topic), ' '), r.p.opts.BrokerName...)
	dst = strconv.AppendInt(append(dst, ' '), int64(queueID), 10)
	return strconv.AppendInt(append(dst, ' '), queueOffset, 10)
}
