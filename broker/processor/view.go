package processor

import (
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// noRecordAt is RocketMQ's remark.
const noRecordAt = "can not find message by the offset, %d"

// View serves VIEW_MESSAGE_BY_ID (33). Unlike RocketMQ, View verifies that a record starts at the offset.
type View struct {
	Store       logReader
	Differences *difference.Set
	// Retention, if set, reports whether a record is purged or past its topic's time.
	Retention interface {
		Hidden(topic []byte, commitLogOffset int64) bool
	}
	// Outlived, if set, returns the record of a pending timer that is older than the commit log, or nil.
	Outlived interface {
		RecordAt(commitLogOffset int64) []byte
	}
	Rights Rights // may be nil
}

// Routes returns the request codes and their handlers.
func (v *View) Routes() []remoting.Route {
	return []remoting.Route{{
		Code: remoting.ViewMessageByID, Does: remoting.ReadsLog, Class: remoting.Query, Handler: rpc.Handler(v.view), Since: "3.0",
		Test: "broker/processor/view_test.go",
	}}
}

func (v *View) view(ex *remoting.Exchange, req *remoting.ViewMessageRequest) error {
	denied := denialOf(v.Rights, ex)
	if v.Outlived != nil && req.Offset < v.Store.MinCommitLogOffset() {
		if record := v.Outlived.RecordAt(req.Offset); record != nil && !denied.hidesRecord(record) {
			ex.Reply.Parts = append(ex.Reply.Parts, record)
			return nil
		}
	}
	record, err := v.Store.Record(req.Offset, 0)
	if err != nil {
		inside := req.Offset >= v.Store.MinCommitLogOffset() && req.Offset < v.Store.MaxCommitLogOffset()
		if inside {
			v.Differences.Use(difference.ViewValidatesOffset)
		}
		return remoting.Errorf(remoting.SystemError, noRecordAt, req.Offset)
	}
	parsed, err := message.ParseVerify(record.Bytes)
	if err != nil {
		v.Differences.Use(difference.ViewValidatesOffset)
	}
	_, held := ex.Req.Ext.Get(remoting.FieldHeld)
	if err != nil || (!held && v.Retention != nil && v.Retention.Hidden(parsed.Topic, req.Offset)) {
		record.Release()
		return remoting.Errorf(remoting.SystemError, noRecordAt, req.Offset)
	}
	if denied.hides(&parsed) {
		record.Release()
		return errDenied
	}
	ex.Reply.Parts = append(ex.Reply.Parts, record.Bytes)
	ex.Reply.Release = record.Release
	return nil
}
