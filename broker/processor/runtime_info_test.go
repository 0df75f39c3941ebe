package processor_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/broker/processor"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// realKeys are the keys of the real 5.5.0's answer, scheduleMessageOffset_<level> and
// commitLogDiskRatio_<path> apart.
const realKeys = `EndTransactionQueueSize EndTransactionThreadPoolQueueCapacity ackThreadPoolQueueCapacity
ackThreadPoolQueueHeadWaitTimeMills ackThreadPoolQueueSize bootTimestamp brokerActive brokerVersionDesc commitLogDirCapacity
commitLogDiskRatio commitLogMaxOffset commitLogMinOffset consumeQueueDiskRatio dispatchBehindBytes dispatchMaxBuffer
earliestMessageTimeStamp getFoundTps getMessageEntireTimeMax getMissTps getTotalTps getTransferredTps
litePullThreadPoolQueueCapacity litePullThreadPoolQueueHeadWaitTimeMills litePullThreadPoolQueueSize msgGetTotalTodayMorning
msgGetTotalTodayNow msgGetTotalYesterdayMorning msgPutTotalTodayMorning msgPutTotalTodayNow msgPutTotalYesterdayMorning
pageCacheLockTimeMills pullThreadPoolQueueCapacity pullThreadPoolQueueHeadWaitTimeMills pullThreadPoolQueueSize putLatency99
putLatency999 putMessageAverageSize putMessageDistributeTime putMessageEntireTimeMax putMessageFailedTimes putMessageSizeTotal
putMessageTimesTotal putTps queryThreadPoolQueueCapacity queryThreadPoolQueueHeadWaitTimeMills queryThreadPoolQueueSize
remainHowManyDataToFlush remainTransientStoreBufferNumbs runtime sendThreadPoolQueueCapacity sendThreadPoolQueueHeadWaitTimeMills
sendThreadPoolQueueSize startAcceptSendRequestTimeStamp timerCongestNum timerDequeueTps timerEnqueueTps timerOffsetBehind
timerReadBehind`

func (l *lab) runtime() map[string]string {
	l.t.Helper()
	var body struct {
		Table map[string]string `json:"table"`
	}
	require.NoError(l.t, json.Unmarshal(l.admin(remoting.GetBrokerRuntimeInfo, nil).Body, &body))
	return body.Table
}

func TestRuntimeInfoHasEveryKey(t *testing.T) {
	l := parallelLab(t)
	table := l.runtime()
	for key := range strings.FieldsSeq(realKeys) {
		_, ok := table[key]
		assert.True(t, ok, "%s is missing", key)
		delete(table, key)
	}
	delete(table, "commitLogDiskRatio_/")
	// The last two are for older tools.
	assert.DeepEqual(t, table, map[string]string{"scheduleMessageOffset_18": "0,2", "brokerVersion": "513", "getTransferedTps": "0.0 0.0 0.0"})
}

func TestRuntimeInfoFollowsTheStore(t *testing.T) {
	l := parallelLab(t)
	l.wantRuntime(map[string]string{
		"commitLogMinOffset": "-1", "commitLogMaxOffset": "0", "earliestMessageTimeStamp": "-1", "putTps": "0.0 0.0 0.0",
		"runtime": "[ 0 days, 0 hours, 0 minutes, 0 seconds ]", "putMessageAverageSize": "0.0", "remainHowManyDataToFlush": "0 B",
	})
	place := l.put("T", 0, "", "x")
	l.stats.TopicCounters([]byte("T")).PutOK(2, 150)
	l.wire.Set(l.wire.NowMillis() + 93_784_000)
	l.wantRuntime(map[string]string{
		"commitLogMinOffset": "0", "earliestMessageTimeStamp": "1700000000000", "msgPutTotalTodayNow": "2",
		"putMessageTimesTotal": "2", "putMessageSizeTotal": "150", "putMessageAverageSize": "75.0",
		"runtime": "[ 1 days, 2 hours, 3 minutes, 4 seconds ]",
	})
	assert.NotEqual(t, l.runtime()["commitLogMaxOffset"], "0", "the log ends at")
	assert.Equal(t, place.CommitLogOffset, 0, "the log ends at")
}

// What waits for a worker is shown, and what runs on the event loop never waits.
func TestRuntimeInfoShowsWhatWaits(t *testing.T) {
	l := parallelLab(t)
	l.routes = (&processor.RuntimeInfo{
		Stats: l.stats, Store: l.store, WireClock: clock.NewVirtual(1000), DispatchBehind: func() int64 { return 77 },
		QueryQueue: func() remoting.QueueStats { return remoting.QueueStats{Size: 20, Capacity: 64, HeadReceivedMs: 700} },
	}).Routes()
	l.wantRuntime(map[string]string{
		"dispatchBehindBytes": "77", "pullThreadPoolQueueSize": "0", "sendThreadPoolQueueCapacity": "0",
		"queryThreadPoolQueueSize": "20", "queryThreadPoolQueueCapacity": "64", "queryThreadPoolQueueHeadWaitTimeMills": "300",
	})
}

func TestBrokerConfig(t *testing.T) {
	l := parallelLab(t)
	reply := request(t, l.routes, &conn{}, remoting.GetBrokerConfig, nil, "")
	wantReply(t, reply, remoting.SystemError, "")
	routes := (&processor.RuntimeInfo{
		Stats: l.stats, Store: l.store, WireClock: l.wire,
		Config: func() (string, string) { return "brokerId=0\n", `{"counter":0}` },
	}).Routes()
	reply = succeeded(t, request(t, routes, &conn{}, remoting.GetBrokerConfig, nil, ""))
	assert.Equal(t, string(reply.Body), "brokerId=0\n")
	assert.Equal(t, field(reply, "version"), `{"counter":0}`)
}

func (l *lab) wantRuntime(values map[string]string) {
	l.t.Helper()
	table := l.runtime()
	for key, value := range values {
		assert.Equal(l.t, table[key], value, key)
	}
}
