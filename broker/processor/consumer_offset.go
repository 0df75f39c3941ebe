package processor

import (
	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/internal/consume/cold"
	"github.com/wheelmq/wheelmq/broker/internal/consume/lanes"
	"github.com/wheelmq/wheelmq/broker/internal/consume/lite"
	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// RocketMQ 5.5.0's remarks for a query without an offset.
const (
	offsetNotFound    = "Not found, V3_0_6_SNAPSHOT maybe this group consumer boot first"
	offsetNotFoundYet = "Not found, do not set to zero, maybe this group boot first"
)

type groupReader interface {
	// Lookup never creates the group.
	Lookup(name []byte) *subscription.Config
}

// offsetWasReset is the remark of an offset that is not stored (RocketMQ 5.5.0).
const offsetWasReset = "Offset has been previously reset"

// ConsumerOffset serves QUERY_CONSUMER_OFFSET (14) and UPDATE_CONSUMER_OFFSET (15).
type ConsumerOffset struct {
	Topics      topicReader
	Groups      groupReader
	Offsets     *offset.Table
	Clients     *client.Registry
	Store       messageLog
	Polls       *longpoll.Service
	Cold        *cold.Service  // nil: the store has no disk
	Lite        *lite.Service  // may be nil
	Lanes       *lanes.Service // may be nil
	Differences *difference.Set
	HotBytes    int64 // as PullLimits.HotBytes
}

// Routes returns the request codes and their handlers.
func (c *ConsumerOffset) Routes() []remoting.Route {
	const test = "broker/processor/consumer_offset_test.go"
	return []remoting.Route{
		{Code: remoting.QueryConsumerOffset, Does: remoting.Reads, Class: remoting.Inline, Handler: c.query, Since: "3.0",
			Test: test},
		{Code: remoting.UpdateConsumerOffset, Does: remoting.Commits, Class: remoting.Inline, Handler: c.update,
			Since: "3.0", Test: test},
	}
}

// query answers with the committed offset or an initial one. On code 22 the client applies its consumeFromWhere.
func (c *ConsumerOffset) query(ex *remoting.Exchange) error {
	var req remoting.QueryConsumerOffsetRequest
	if err := remoting.DecodeHeader(&ex.Req.Ext, &req); err != nil {
		return err
	}
	ex.Reply.Ext.Open()
	stored := c.Offsets.Query(req.ConsumerGroup, req.Topic, req.QueueID)
	if stored == offset.None {
		stored = c.Lanes.StartOf(string(req.ConsumerGroup), c.Store.Queue(req.Topic, req.QueueID))
	}
	if stored == offset.None {
		if !req.SetZeroIfNotFound {
			return &remoting.Error{Code: remoting.QueryNotFound, Remark: offsetNotFoundYet}
		}
		if queue := c.Store.Queue(req.Topic, req.QueueID); !ex.Detached() && !c.allRecent() && c.Cold.MissesUnits(queue, 0, 1) {
			c.Cold.AfterUnit(ex, c.query, queue, 0)
			return nil
		}
		if stored = c.initial(req.ConsumerGroup, req.Topic, req.QueueID); stored == offset.None {
			return &remoting.Error{Code: remoting.QueryNotFound, Remark: offsetNotFound}
		}
	}
	resp := remoting.QueryConsumerOffsetResponse{Offset: stored}
	remoting.EncodeHeader(&ex.Reply.Ext, &resp)
	return nil
}

// initial returns where a group without a committed offset starts, or offset.None to let the client decide.
func (c *ConsumerOffset) initial(group, topicName []byte, queueID int32) int64 {
	at := offset.None
	// Emptiness is checked first and once: the first message may arrive at any moment.
	if queue := c.Store.Queue(topicName, queueID); queue == nil || queue.Max() == 0 {
		config := c.Topics.Get(topicName)
		listed := config != nil && queueID >= 0 && queueID < config.ReadQueueNums
		if listed && !lightname.Is(topicName) && c.Differences.Use(difference.EmptyQueueOffset) {
			at = 0
		}
	} else if c.young(queue) {
		at = 0
	}
	if start := c.Offsets.QueryStart(group, topicName, queueID); start > at && c.Differences.Use(difference.ResumeAtFirstPull) {
		return start
	}
	return at
}

// young reports whether a queue's record 0 exists and is recent.
func (c *ConsumerOffset) young(queue *store.ConsumeQueue) bool {
	if queue.Min() > 0 {
		return false
	}
	if c.allRecent() {
		return true
	}
	first, ok := queue.Unit(0)
	return ok && first.CommitLogOffset >= c.Store.MaxCommitLogOffset()-c.HotBytes
}

// allRecent reports whether the whole log counts as recent.
func (c *ConsumerOffset) allRecent() bool {
	return c.HotBytes <= 0 || c.Store.MaxCommitLogOffset() <= c.HotBytes
}

// update stores an offset, even backwards or past the end, unless a reset is pending. A client that adopts a reset
// drops the queue until its next rebalance, up to 20 s later, so update triggers that rebalance.
func (c *ConsumerOffset) update(ex *remoting.Exchange) error {
	var req remoting.UpdateConsumerOffsetRequest
	if err := remoting.DecodeHeader(&ex.Req.Ext, &req); err != nil {
		return err
	}
	ex.Reply.Ext.Open()
	if c.Groups.Lookup(req.ConsumerGroup) == nil {
		return remoting.Errorf(remoting.SubscriptionGroupNotExist, "Group %s not exist!", req.ConsumerGroup)
	}
	if c.Topics.Get(req.Topic) == nil {
		return remoting.Errorf(remoting.TopicNotExist, "Topic %s not exist!", req.Topic)
	}
	if c.Offsets.JustRestored() {
		req.CommitOffset = c.Offsets.LowerCommit(ex.Conn.ID(), req.ConsumerGroup, req.Topic, req.QueueID, req.CommitOffset)
	}
	req.CommitOffset = c.Lanes.Raise(req.ConsumerGroup, req.Topic, req.QueueID, req.CommitOffset)
	before := c.Offsets.Query(req.ConsumerGroup, req.Topic, req.QueueID)
	result := c.Offsets.Commit(req.ConsumerGroup, req.Topic, req.QueueID, req.CommitOffset)
	if result == offset.Refused {
		return ownOffsets(string(req.ConsumerGroup))
	}
	if result == offset.Full {
		return errLightOffsets
	}
	if result != offset.Stored {
		ex.Reply.Remark = offsetWasReset
	}
	if result == offset.Stored && req.CommitOffset != before {
		wakePops(c.Polls, c.Differences, string(req.Topic), string(req.ConsumerGroup))
		if c.Lite != nil && lightname.IsLite(req.Topic) {
			c.Lite.Moved(string(req.ConsumerGroup), string(req.Topic), false)
		}
	}
	if result == offset.Adopted {
		c.Clients.Rebalance(req.ConsumerGroup)
	}
	return nil
}

var errLightOffsets = &remoting.Error{Code: remoting.SystemError,
	Remark: "this broker holds as many offsets of light queues as it can; delete the groups or queues that are no longer used"}

// ownOffsets returns the error for changing the offsets of the broker's internal group.
func ownOffsets(group string) error {
	return remoting.Errorf(remoting.NoPermission, "the offsets of group %s are the broker's own", group)
}
