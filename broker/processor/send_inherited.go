package processor

import (
	"github.com/wheelmq/wheelmq/broker/internal/admit/inherited"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/message"
)

// withoutInherited returns a surveyed record's properties, except the properties that would repeat an earlier delivery.
func (st *sendState) withoutInherited(rec *message.Record, props []byte) []byte {
	if rec.Ordinary || rec.OnlyTimer || message.IsDerived(rec.Topic) {
		return props
	}
	opts := &st.send.opts
	send := inherited.Send{Properties: props, ProducerGroup: st.header.ProducerGroup, InBatch: len(st.recs) > 0, Timers: opts.AnyTime}
	send.FromTimer = opts.FromTimer
	own, dropped := send.Own()
	if !dropped {
		return props
	}
	opts.Differences.Use(difference.InheritedPropertiesDropped)
	if send.Transaction() {
		rec.SysFlag &^= message.SysFlagTransactionMask // clients derive the flag from TRAN_MSG
	}
	return own
}
