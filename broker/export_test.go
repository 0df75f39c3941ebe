package broker

import (
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// EachRecord visits every record in log order.
func (b *Broker) EachRecord(visit func(*message.View) error) error { return b.store.Scan(0, visit) }

// LogStore returns the store.
func (b *Broker) LogStore() *store.Store { return b.store }

// OffsetTable returns the consumer offsets.
func (b *Broker) OffsetTable() *offset.Table { return b.offsets }
