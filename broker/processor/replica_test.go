package processor_test

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/wheelmq/wheelmq/broker/processor"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestReplica(t *testing.T) {
	l := parallelLab(t)
	l.put("T", 0, "", "x")
	l.offsets.Commit([]byte("g"), []byte("T"), 1, 2)
	routes := (&processor.Replica{
		ConsumerOffsets: func() ([]byte, error) { return json.Marshal(l.offsets.Snapshot()) },
		DelayOffsets:    func() ([]byte, error) { return nil, errors.New("closed") }, Store: l.store,
	}).Routes()
	reply := succeeded(t, request(t, routes, &conn{}, remoting.GetAllConsumerOffset, nil, ""))
	var offsets struct {
		OffsetTable map[string]map[string]int64 `json:"offsetTable"`
	}
	require.NoError(t, json.Unmarshal(reply.Body, &offsets))
	assert.Equal(t, offsets.OffsetTable["T@g"]["1"], 2)
	wantReply(t, request(t, routes, &conn{}, remoting.GetAllDelayOffset, nil, ""), remoting.SystemError, "")
	wantReply(t, request(t, routes, &conn{}, remoting.ResetMasterFlushOffset, ext{"masterFlushOffset": "0"}, ""), remoting.Success, "")
	wantReply(t, request(t, routes, &conn{}, remoting.ResetMasterFlushOffset, nil, ""), remoting.SystemError, "the custom field <masterFlushOffset> is null")
	wantReply(t, request(t, routes, &conn{}, remoting.ResetMasterFlushOffset, ext{"masterFlushOffset": "x"}, ""), remoting.SystemError, "")
}
