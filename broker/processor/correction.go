package processor

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/remoting"
)

// Correction serves QUERY_CORRECTION_OFFSET (308), which returns the smallest committed offset of each queue.
type Correction struct {
	Offsets     *offset.Table
	Store       queueFinder
	Differences *difference.Set
}

// Routes returns the request codes and their handlers.
func (c *Correction) Routes() []remoting.Route {
	return []remoting.Route{
		{Code: remoting.QueryCorrectionOffset, Does: remoting.Reads, Class: remoting.Admin, Handler: c.query, Since: "3.2",
			Test: "broker/processor/correction_test.go"},
	}
}

// query returns {"correctionOffsets":{queue:offset}}. It ignores the groups in filterGroups ("a,b") and offsets below
// the queue's minimum. If compareGroup is ahead of the result, the result is 2^63-1, meaning no correction.
func (c *Correction) query(ex *remoting.Exchange) error {
	topicName, ok := ex.Req.Ext.Get("topic")
	if !ok {
		return remoting.Errorf(remoting.SystemError, "the custom field <topic> is null")
	}
	filterGroups, _ := ex.Req.Ext.Get("filterGroups")
	compareGroup, _ := ex.Req.Ext.Get("compareGroup")
	left := strings.Split(string(filterGroups), ",")
	if len(filterGroups) > 0 {
		c.Differences.Use(difference.CorrectionOnlyReads)
	}
	slowest, compared := make(map[int32]int64), make(map[int32]int64)
	c.Offsets.EachCommitted(string(topicName), func(group string, queueID int32, committed int64) {
		if group == string(compareGroup) {
			compared[queueID] = committed
		}
		if slices.Contains(left, group) || committed < c.begin(topicName, queueID) {
			return
		}
		if known, ok := slowest[queueID]; !ok || committed < known {
			slowest[queueID] = committed
		}
	})
	for queueID, committed := range compared {
		if least, ok := slowest[queueID]; ok && committed > least {
			slowest[queueID] = math.MaxInt64
		}
	}
	ex.Reply.Body = appendQueueOffsets([]byte(`{"correctionOffsets":`), slowest)
	ex.Reply.Body = append(ex.Reply.Body, '}')
	return nil
}

func (c *Correction) begin(topicName []byte, queueID int32) int64 {
	queue := c.Store.Queue(topicName, queueID)
	if queue == nil {
		return 0
	}
	return queue.Min()
}

func appendQueueOffsets(body []byte, offsets map[int32]int64) []byte {
	body = append(body, '{')
	for i, queueID := range slices.Sorted(maps.Keys(offsets)) {
		if i > 0 {
			body = append(body, ',')
		}
		body = fmt.Appendf(body, `"%d":%d`, queueID, offsets[queueID])
	}
	return append(body, '}')
}
