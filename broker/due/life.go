package due

import (
	"strconv"

	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/internal/model/ttl"
	"github.com/wheelmq/wheelmq/message"
)

// lives is the part of the topic table that knows the attribute message.ttl.
type lives interface {
	MessageTTL(name []byte) int64
}

// startLife lets a copy's time to live count from the due time, however late the delivery is. A retry keeps its earlier start.
func (c *Copier) startLife(target, pending []byte) {
	if topicname.IsRetry(target) {
		return
	}
	if dueMs, ok := c.dueOnWall(pending); ok {
		c.spare = ttl.Start(c.spare[:0], c.props, dueMs)
	} else {
		c.spare = message.PropertyRemove(c.spare[:0], c.props, ttl.PropertyFrom, ttl.PropertyExpired) // it starts when it is stored
	}
	c.props, c.spare = c.spare, c.props
}

func (c *Copier) dueOnWall(pending []byte) (ms int64, ok bool) {
	if due, ok := message.DueOf(pending); ok {
		return due.OnWall(c.WallOffsetMs), true
	}
	if c.pending != message.TopicTimer {
		return 0, false
	}
	text, _ := message.PropertyGet(pending, message.PropertyTimerDeliverMs) // RocketMQ has written the record
	ms, err := strconv.ParseInt(string(text), 10, 64)
	return ms, err == nil
}
