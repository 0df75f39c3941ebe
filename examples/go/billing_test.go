package orders

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"
)

func TestFailingInvoiceBecomesADeadLetter(t *testing.T) {
	var attempts atomic.Int32
	mq, service := placeOrder(t, new(MemoryDatabase), func(string) error {
		attempts.Add(1)
		return errors.New("no billing address")
	})

	must(t, service.Pay(t.Context(), order))
	mq.AdvanceUntil(func() bool { return len(mq.DLQ(BillingGroup)) == 1 }, 5*time.Hour)

	expect(t, "dead letter", string(mq.DLQ(BillingGroup)[0].Body), order)
	expect(t, "attempts", attempts.Load(), 17) // the first delivery and 16 retries
}
