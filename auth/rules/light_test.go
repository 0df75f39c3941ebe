package rules_test

import (
	"encoding/binary"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestLightQueuesOfABatch(t *testing.T) {
	l := newLab(t, "")
	first := message.PropertyAppend(nil, "INNER_MULTI_DISPATCH", "%LMQ%a")
	second := message.PropertyAppend(nil, "INNER_MULTI_DISPATCH", "%LMQ%a,%LMQ%b")
	body := append(batchItem(first), batchItem(second)...)
	for name, c := range map[string]struct {
		code int32
		flag bool
	}{
		"code and flag": {remoting.SendBatchMessage, true},
		"code alone":    {remoting.SendBatchMessage, false},
		"flag alone":    {remoting.SendMessageV2, true},
	} {
		var ext remoting.ExtWriter
		(&remoting.SendMessageRequest{Topic: tb, Batch: c.flag}).EncodeV2(&ext)
		ex := &remoting.Exchange{Conn: conn{}}
		require.NoError(t, remoting.Decode(remoting.AppendRequest(nil, c.code, 1, 0, &ext, body), &ex.Req))
		key.Sign(&ex.Req, "user")
		l.grant("Topic:T=Pub", "Topic:%LMQ%a=Pub")
		assert.False(t, l.allows(ex), "%s: the second message may enter a light queue without permission", name)
		l.grant("Topic:T=Pub", "Topic:%LMQ%*=Pub")
		assert.True(t, l.allows(ex), "%s: the batch is refused", name)
	}
}

// batchItem returns a message with the body "m" as a client puts it into a batch.
func batchItem(properties []byte) []byte {
	item := binary.BigEndian.AppendUint32(nil, uint32(23+len(properties)))
	item = append(item, make([]byte, 12)...)
	item = append(binary.BigEndian.AppendUint32(item, 1), 'm')
	return append(binary.BigEndian.AppendUint16(item, uint16(len(properties))), properties...)
}
