package processor_test

import (
	"bytes"
	"encoding/binary"
	"testing"

	"github.com/wheelmq/wheelmq/broker/processor"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestTimerAdmin(t *testing.T) {
	t.Parallel()
	state := func() processor.TimerState {
		return processor.TimerState{ReadMs: 1796041558000, TakenIn: 6, Queued: 9, Pending: 5, ChangedAtMs: 1796041554046, Changes: 11}
	}
	topics := func() map[string]processor.TimerTopic {
		return map[string]processor.TimerTopic{"PT": {Count: 5, ChangedAtMs: 1796041554046}, "A": {}}
	}
	resume := func() (int64, int64, error) { return 1796041558000, 6, nil }
	routes := (&processor.TimerAdmin{State: state, Topics: topics, Resume: resume}).Routes()
	reply := succeeded(t, request(t, routes, &conn{}, remoting.GetTimerCheckPoint, nil, ""))
	var got [7]int64
	require.NoError(t, binary.Read(bytes.NewReader(reply.Body), binary.BigEndian, &got))
	require.Equal(t, len(reply.Body), 56)
	assert.Equal(t, got, [7]int64{1796041558000, 0, 6, 6, 0, 1796041554046, 11}, "checkpoint")
	reply = succeeded(t, request(t, routes, &conn{}, remoting.GetTimerMetrics, nil, ""))
	const want = `{"dataVersion":{"counter":11,"stateVersion":0,"timestamp":1796041554046},"timingCount":{"A":{"count":0,"timeStamp":0},"PT":{"count":5,"timeStamp":1796041554046}}}`
	assert.Equal(t, string(reply.Body), want, "metrics")
}

func TestRuntimeInfo_Timers(t *testing.T) {
	l := parallelLab(t)
	l.routes = (&processor.RuntimeInfo{
		Stats: l.stats, Store: l.store, WireClock: l.wire, Clock: clock.NewVirtual(100_999),
		Timers: func() processor.TimerState {
			return processor.TimerState{ReadMs: 98_000, TakenIn: 6, Queued: 9, Pending: 25_000, EnqueuedTPS: 12.34}
		},
	}).Routes()
	l.wantRuntime(map[string]string{
		"timerReadBehind": "2", "timerOffsetBehind": "3", "timerCongestNum": "25000", "timerEnqueueTps": "12.3", "timerDequeueTps": "0.0",
	})
}

func TestSwitchTimerEngine(t *testing.T) {
	t.Parallel()
	on := &processor.TimerAdmin{State: func() processor.TimerState { return processor.TimerState{} }}
	for _, tt := range []struct {
		admin  *processor.TimerAdmin
		fields ext
		code   int32
		remark string
	}{
		{on, ext{"E_T": "F"}, remoting.Success, "switch timer engine success"},
		{on, ext{"E_T": "R"}, remoting.InvalidParameter, "timerRocksDBEnable must be configured true when broker start"},
		{on, ext{"E_T": "X"}, remoting.InvalidParameter, "param error"},
		{on, nil, remoting.InvalidParameter, "param error, extFields is null"},
		{new(processor.TimerAdmin), ext{"E_T": "F"}, remoting.InvalidParameter, "broker timerWheelEnable is false"},
	} {
		wantReply(t, request(t, tt.admin.Routes(), &conn{}, remoting.SwitchTimerEngine, tt.fields, ""), tt.code, tt.remark)
	}
}
