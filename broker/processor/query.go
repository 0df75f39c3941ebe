package processor

import (
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// nothingFound is RocketMQ's remark.
const nothingFound = "can not find message, maybe time range not correct"

// indexTypeTags asks for messages by their tags instead of a key.
const indexTypeTags = "T"

// maxQueryBytes leaves room for a header in the largest frame that Java clients take by
// default, 16 MiB: a larger one ends the connection.
const maxQueryBytes = 16<<20 - 64<<10

// Query serves QUERY_MESSAGE (12), which finds messages by unique key, key or tag. Unlike RocketMQ, it filters out
// hash collisions.
type Query struct {
	Index         *store.Store
	DefaultMaxNum func() int // limits a query by unique key
	Differences   *difference.Set
}

// Routes returns the request codes and their handlers.
func (q *Query) Routes() []remoting.Route {
	return []remoting.Route{{
		Code: remoting.QueryMessage, Does: remoting.Reads, Class: remoting.Query, Handler: q.query, Since: "3.0",
		Test: "broker/processor/query_test.go",
	}}
}

func (q *Query) query(ex *remoting.Exchange) error {
	var req remoting.QueryMessageRequest
	if err := remoting.DecodeHeader(&ex.Req.Ext, &req); err != nil {
		return err
	}
	maxNum := int(req.MaxNum)
	if req.UniqueKey {
		maxNum = q.DefaultMaxNum()
	}
	found := q.Index.Query(store.KeyQuery{
		Topic: req.Topic, Key: req.Key, Tags: req.IndexType == indexTypeTags, MaxNum: maxNum, MaxBytes: maxQueryBytes,
		Begin: req.BeginTimestamp, End: req.EndTimestamp,
	})
	if found.Collisions > 0 {
		q.Differences.Use(difference.QueryComparesKeys)
	}
	if found.Truncated {
		q.Differences.Use(difference.QueryFitsAFrame)
	}
	if len(found.Records) == 0 {
		// RocketMQ's header is empty then.
		remoting.EncodeHeader(&ex.Reply.Ext, &remoting.QueryMessageResponse{})
		ex.Reply.Code, ex.Reply.Remark = remoting.QueryNotFound, nothingFound
		return nil
	}
	remoting.EncodeHeader(&ex.Reply.Ext, &remoting.QueryMessageResponse{
		IndexLastUpdateTimestamp: found.LastTimestamp, IndexLastUpdatePhyoffset: found.LastOffset,
	})
	for _, record := range found.Records {
		ex.Reply.Parts = append(ex.Reply.Parts, record.Bytes)
	}
	ex.Reply.Release = found.Release
	return nil
}
