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

func TestOffsetByTime(t *testing.T) {
	l := parallelLab(t)
	start := l.time.NowMillis()
	for i := range int64(5) {
		l.time.Set(start + i*1000)
		l.put("T", 0, "", "x")
	}
	// What the real 5.5.0 answers.
	times := []int64{0, start, start + 1, start + 1000, start + 4000, start + 9000}
	for boundary, want := range map[string][]string{
		"":      {"0", "0", "1", "1", "4", "5"},
		"LOWER": {"0", "0", "1", "1", "4", "5"},
		"UPPER": {"0", "0", "0", "1", "4", "4"},
	} {
		for i, at := range times {
			fields := ext{"topic": "T", "queueId": "0", "timestamp": strconv.FormatInt(at, 10), "boundaryType": boundary}
			reply := l.admin(remoting.SearchOffsetByTimestamp, fields)
			assert.Equal(t, field(reply, "offset"), want[i], "%q at time %d", boundary, i)
		}
	}
}
