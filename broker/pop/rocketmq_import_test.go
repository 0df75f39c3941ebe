package pop_test

import (
	"fmt"
	"net/netip"
	"testing"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
)

const reviveTopic = "rmq_sys_REVIVE_LOG_C"

// record appends a RocketMQ record to the revive topic.
func (l *lab) record(tag, body string) {
	l.t.Helper()
	rec := message.Record{
		Topic: reviveTopic, Body: []byte(body), Properties: message.PropertyAppend(nil, message.PropertyTags, tag),
		BornHost: netip.MustParseAddrPort("127.0.0.1:1"), StoreHost: netip.MustParseAddrPort("127.0.0.1:10911"),
	}
	_, _, err := l.appender.Put(&rec, appender.FromScheduler, nil)
	require.NoError(l.t, err)
}

func checkpointOf(start, popTime int64, bits int, diffs string) string {
	return fmt.Sprintf(`{"bm":%d,"bn":"broker-a","c":"G","d":%s,"it":5000,"n":3,"pt":%d,"q":0,"ro":7,"rp":"0","so":%d,"t":"T"}`, bits, diffs, popTime, start)
}

// The import covers an existing checkpoint, a later one, and acknowledgements before and after them.
func TestImport_WhatTheRealBrokerHadInFlightIsTakenOver(t *testing.T) {
	l := opened(t)
	for i := range 9 {
		l.send("T", 0, fmt.Sprint(i))
	}
	const popTime = startMs - 1000
	l.record("ck", checkpointOf(0, popTime, 2, "[]"))
	l.record("ack", fmt.Sprintf(`{"ao":0,"bn":"broker-a","c":"G","pt":%d,"q":0,"so":0,"t":"T"}`, popTime))
	l.offsets.Commit([]byte("G"), []byte("T"), 0, 6)
	l.close()
	l.open() // the revive topic is there from the beginning
	l.settle()
	assert.Equal(t, l.service.InFlight("G", "T"), 1, "in flight")
	assert.False(t, l.ack(handle{key: window, offset: 5, popTime: popTime}), "what nobody knows of is acknowledged with effect")
	l.record("ck", checkpointOf(3, popTime, 0, "[0,1,2]"))
	l.settle()
	assert.Equal(t, l.service.InFlight("G", "T"), 3, "are in flight, want messages 2, 3 and 4")
	l.record("bAck", fmt.Sprintf(`{"aol":[3],"ao":0,"bn":"broker-a","c":"G","pt":%d,"q":0,"so":3,"t":"T"}`, popTime))
	l.settle()
	assert.True(t, l.ack(handle{key: window, offset: 4, popTime: popTime}), "a handle of the real broker's has no effect")
	l.turn(6999)
	wantBodies(t, l.pop(retry, 32, 1000), "")
	l.turn(1)
	wantBodies(t, l.pop(retry, 32, 1000), "2")
	wantBodies(t, l.pop(window, 32, 1000), "6 7 8")
	got := l.offsets.Query([]byte("CID_RMQ_SYS_REVIVE_GROUP"), []byte(reviveTopic), 0)
	assert.Equal(t, got, 3, "the revive topic is read up to and with")
}
