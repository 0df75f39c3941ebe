package processor

import (
	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/internal/consume/lag"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/remoting"
)

// owner returns the member that reads a queue, or reports a shared queue. Clients divide the queues among themselves,
// so the broker knows an owner only by its pulls.
func (c *ConsumeStats) owner(online *client.ConsumerGroup, topicName string, queueID int32, q *lag.Queue) (clientID string, shared bool) {
	if online != nil && online.Broadcast() {
		return "", true
	}
	if online != nil {
		clientID = online.ClientID(c.Offsets.Puller([]byte(online.Name), []byte(topicName), queueID))
		shared = len(online.Members) > 0 && remoting.IsOwnProxy(online.Members[0].Conn) // also before its first message
	}
	return clientID, clientID == "" && (shared || q.Lite != nil || q.Popped != pop.Info{})
}
