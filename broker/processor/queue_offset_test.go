package processor_test

import (
	"strconv"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestQueueEnds(t *testing.T) {
	l := parallelLab(t)
	stamp := l.time.NowMillis()
	l.putMany(3, "", "x")
	for _, tt := range []struct {
		code  int32
		topic string
		name  string
		want  int64
	}{
		{remoting.GetMaxOffset, "T", "offset", 3},
		{remoting.GetMinOffset, "T", "offset", 0},
		{remoting.GetEarliestMsgStoretime, "T", "timestamp", stamp},
		{remoting.GetMaxOffset, "unknown", "offset", 0},
		{remoting.GetMinOffset, "unknown", "offset", 0},
		{remoting.GetEarliestMsgStoretime, "unknown", "timestamp", -1},
	} {
		reply := l.admin(tt.code, ext{"topic": tt.topic, "queueId": "0"})
		assert.Equal(t, field(reply, tt.name), strconv.FormatInt(tt.want, 10), tt.code)
	}
}
