package orders

import (
	"errors"
	"testing"
	"time"
)

func TestPaidOrderIsBilledAndNotClosed(t *testing.T) {
	db := new(MemoryDatabase)
	mq, service := placeOrder(t, db, invoiceSucceeds)

	must(t, service.Pay(t.Context(), order))
	mq.Advance(31 * time.Minute)

	expect(t, "status", db.Status(order), Billed)
}

func TestLatePaymentIsRolledBack(t *testing.T) {
	mq, service := placeOrder(t, new(MemoryDatabase), invoiceSucceeds)
	mq.Advance(31 * time.Minute)

	expect(t, "error", service.Pay(t.Context(), order), ErrNotOpen)
	mq.Advance(time.Hour)

	expect(t, "published payments", len(mq.Messages(PaidTopic)), 0)
}

// unreliableDatabase records a payment and then loses its connection.
type unreliableDatabase struct{ MemoryDatabase }

func (db *unreliableDatabase) Update(id string, from, to Status) (bool, error) {
	changed, err := db.MemoryDatabase.Update(id, from, to)
	if to == Paid {
		return false, errors.New("connection lost")
	}
	return changed, err
}

func TestUnconfirmedPaymentIsBilledAfterTheCheck(t *testing.T) {
	db := new(unreliableDatabase)
	mq, service := placeOrder(t, db, invoiceSucceeds)

	expect(t, "error", service.Pay(t.Context(), order), ErrUnconfirmed)
	mq.Advance(time.Second)
	expect(t, "status before the check", db.Status(order), Paid)

	// The clock stops at the transaction check and waits for the producer's response.
	mq.Advance(31 * time.Minute)
	expect(t, "status after the check", db.Status(order), Billed)
}
