package traffic

import (
	"sync"
	"time"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/wheelmq/wheelmq/test/goclient"
	"github.com/wheelmq/wheelmq/test/ha/history"
)

var quietGoClient = sync.OnceFunc(goclient.Quiet)

// startGoConsumers starts a concurrent and an orderly push consumer of the official Go client. It commits offsets
// when it likes, so no delivery counts as confirmed.
func (t *Traffic) startGoConsumers() {
	quietGoClient()
	for name, ordered := range map[string]bool{"go-client": false, "go-client-ordered": true} {
		t.addConsumer(name, ordered)
		goclient.Consumer(t.tb, t.brokers.NameServer.Addr, name, Topic, func(m *primitive.MessageExt) consumer.ConsumeResult {
			t.recordDelivery(name, history.Delivery{
				ID: idOf(m.Body), Queue: m.Queue.QueueId, Offset: m.QueueOffset, At: time.Now(),
			})
			return consumer.ConsumeSuccess
		}, consumer.WithConsumerOrder(ordered))
	}
}
