package processor

import (
	"cmp"
	"errors"
	"strconv"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/internal/consume/expiry"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// maxTimersInBatch bounds the sends that one batch becomes.
const maxTimersInBatch = 10_000

// goesAlone reports whether a message of a batch asks for a timer that Java's autoBatch does not see. Java sees only a
// positive delay or due time. The trace topic takes no such timers, because its batches need no permission and have no rate.
func (s *Send) goesAlone(rec *message.Record) bool {
	p := message.TimerPropertiesOf(rec.Properties)
	for _, value := range [...][]byte{p.DelaySec, p.DelayMs, p.DeliverMs} {
		if n, err := strconv.ParseInt(string(value), 10, 64); err == nil && n > 0 {
			return false
		}
	}
	return s.opts.Apart != nil && rec.Topic != message.TopicTrace
}

// putApart serves a batch with timers as several sends. It checks all messages first, so that an illegal batch stores nothing.
func (s *Send) putApart(ex *remoting.Exchange, st *sendState) error {
	if len(st.found.alone) > maxTimersInBatch {
		return remoting.Errorf(remoting.MessageIllegal, "the batch is illegal: it has more than %d timers", maxTimersInBatch)
	}
	for i := range st.recs {
		rec := &st.recs[i]
		if rec.Ordinary {
			continue
		}
		err := cmp.Or(expiry.Check(rec, appender.FromClient), s.opts.CheckTimer(rec))
		if len(rec.Body) == 0 && st.found.alone[i] != nil {
			err = errEmptyBody
		}
		if refused, ok := errors.AsType[*remoting.Error](err); ok {
			return remoting.Errorf(refused.Code, "%s (message %d of the batch)", refused.Remark, i+1)
		}
	}
	for _, field := range [...]string{"e", "queueId"} {
		ex.Req.Ext.ReplaceInt(field, int64(st.queueID)) // if the client names no queue, each part would choose its own
	}
	ex.Reply.Ext.Reset()
	return s.opts.Apart(ex, st.config.TopicName, st.found.alone)
}

// ServePart serves a part of a batch, which has been charged to the rates as a whole.
func (s *Send) ServePart(ex *remoting.Exchange) error { return s.serve(ex, charged) }
