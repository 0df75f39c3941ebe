package processor_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/processor"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

type sizes struct{ topics, offsets int }

func (s sizes) QueueTopics() []string { return make([]string, s.topics) }
func (s sizes) Rows() int             { return s.offsets }

func TestDisabledFeatures(t *testing.T) {
	t.Parallel()
	of := sizes{topics: 34, offsets: 38}
	routes := (&processor.DisabledFeatures{Queues: of, Offsets: of}).Routes()
	reply := succeeded(t, request(t, routes, &conn{}, 200074, nil, ""))
	assert.Equal(t, string(reply.Body), `{"cqTableSize":34,"currentLmqNum":0,"eventMapSize":0,"groupMeta":{},"liteSubscriptionCount":0,"maxLmqNum":0,`+
		`"offsetTableSize":38,"orderInfoCount":0,"storeType":"default","topicMeta":{}}`)
}
