package processor

import (
	"github.com/wheelmq/wheelmq/broker/internal/admit/quota"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/internal/model/plainsend"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// charge charges a send to its limits. Retries, dead letters and plain traces are free, because client libraries send them unasked.
func (s *Send) charge(ex *remoting.Exchange, h *remoting.SendMessageRequest, config *topic.Config, limit *quota.Limit) error {
	if message.IsDerived(config.TopicName) || (config.TopicName == message.TopicTrace && plainsend.Is(h.SysFlag, h.Properties)) {
		return nil
	}
	var messages int64 = 1
	if h.Batch || ex.Req.Code == remoting.SendBatchMessage {
		messages = int64(countBatch(ex.Req.Body))
	}
	return s.opts.Quota.Admit(ex, limit, messages)
}

// countBatch counts the messages of a batch, and stops at one above the limit.
func countBatch(body []byte) (count int) {
	for ; len(body) > 0 && count <= message.MaxBatchMessages; count++ {
		_, body, _ = message.NextInBatch(body) // readBatch reports the damage that ends this loop
	}
	return count
}
