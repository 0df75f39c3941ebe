package orders

import (
	"testing"

	"github.com/apache/rocketmq-client-go/v2/rlog"

	"github.com/wheelmq/wheelmq/wheelmqtest"
)

const order = "order-1"

func TestMain(m *testing.M) {
	rlog.SetLogLevel("fatal")
	m.Run()
}

// placeOrder starts a server and the service, and places an order. Both stop when the test ends.
func placeOrder(t *testing.T, db Database, sendInvoice func(id string) error) (*wheelmqtest.Broker, *Service) {
	t.Helper()
	mq := wheelmqtest.Start(t, wheelmqtest.VirtualClock(), wheelmqtest.Topic(TimeoutTopic, 4), wheelmqtest.Topic(PaidTopic, 4))
	service, err := Start(Config{NameServer: mq.NameServerAddr(), Database: db, SendInvoice: sendInvoice})
	must(t, err)
	t.Cleanup(func() { must(t, service.Close()) })
	must(t, service.Place(t.Context(), order))
	return mq, service
}

func invoiceSucceeds(string) error { return nil }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expect[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}
