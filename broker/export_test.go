package broker

import (
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/message"
)

// EachRecord visits every record in log order.
func (b *Broker) EachRecord(visit func(*message.View) error) error { return b.store.Scan(0, visit) }

// OffsetTable returns the consumer offsets.
func (b *Broker) OffsetTable() *offset.Table { return b.offsets }
