package inherited

import (
	"bytes"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
)

type noTimers struct{}

func (noTimers) Asked([]byte) bool { return false }

func TestOwn_DropsOnlyWhatWouldActAgain(t *testing.T) {
	const committed = "TRAN_MSG=true " + message.PropertyTransactionID + "=1 " + message.PropertyCheckTimes + "=1"
	const lite = "INNER_MULTI_DISPATCH=%LMQ%$T$a"
	for _, c := range []struct {
		own, inherited string
		inBatch        bool
	}{
		{"ORIGIN_MESSAGE_ID=1 ORIGIN_GROUP=G", "1ST_POP_TIME=1", false},
		{"DELAY=3", "", true},
		{"REAL_TOPIC=T DELAY=3", "", false},
		{"REAL_TOPIC=T WMQ_SPREAD=1m", "DELAY=3", false},
		{"REAL_TOPIC=T", "DELAY=3", true},
		{"__WMQ_SRC=1", "DELAY=3", true},
		{"REAL_TOPIC=T", "DELAY=" + message.RetryLevelPrefix + "3", false},
		{"TRAN_MSG=true PGROUP=other", "", true},
		{committed, "", false},
		{committed + " PGROUP=P", "", false},
		{"K=v", committed + " PGROUP=P", true},
		{"K=v", committed + " PGROUP=other", false},
		{lite, "", false},
		{"CLUSTER=C", lite, false},
		{"K=v", lite + " INNER_MULTI_QUEUE_OFFSET=1", false},
		{"CLUSTER=C INNER_MULTI_DISPATCH=%LMQ%a", "", false},
	} {
		send := Send{Properties: rig.Props(strings.TrimSpace(c.own + " " + c.inherited)), ProducerGroup: []byte("P"), InBatch: c.inBatch}
		send.Timers = noTimers{}
		own, dropped := send.Own()
		assert.EqualSlices(t, bytes.Trim(own, "\x02"), bytes.Trim(rig.Props(c.own), "\x02"), c)
		assert.Equal(t, dropped, c.inherited != "", c)
	}
}
