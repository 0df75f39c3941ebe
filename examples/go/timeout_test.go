package orders

import (
	"testing"
	"time"
)

func TestUnpaidOrderIsClosedAfter30Minutes(t *testing.T) {
	db := new(MemoryDatabase)
	mq, _ := placeOrder(t, db, invoiceSucceeds)

	mq.Advance(29 * time.Minute)
	expect(t, "status after 29 minutes", db.Status(order), Placed)

	// Advance returns when the consumer has handled the timeout.
	mq.Advance(time.Minute)
	expect(t, "status after 30 minutes", db.Status(order), Closed)
}

func TestCancelRemovesTheTimeout(t *testing.T) {
	db := new(MemoryDatabase)
	mq, service := placeOrder(t, db, invoiceSucceeds)
	expect(t, "pending timeouts", len(mq.Pending()), 1)

	must(t, service.Cancel(t.Context(), order))
	mq.Advance(time.Hour)

	expect(t, "delivered timeouts", len(mq.Messages(TimeoutTopic)), 0)
	expect(t, "status", db.Status(order), Canceled)
}
