package node_test

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/remoting"
)

// A client that leaves the division of queues to a broker gets those of all brokers from any of them.
func TestAssignment_OfTwoBrokers(t *testing.T) {
	first := start(t, t.TempDir())
	defer first.Close(t.Context())
	second := start(t, t.TempDir(), "brokerName=broker-b", "namesrvAddr="+first.NameServerAddr())
	defer second.Close(t.Context())
	for _, g := range []guarded{first, second} {
		g.putTopic("shared", 1, "perm=6")
	}
	const body = `{"clientId":"c","consumerGroup":"g","messageModel":"BROADCASTING","strategyName":"AVG","topic":"shared"}`
	for _, g := range []guarded{first, second} {
		var answer string
		await.Until(t, "both brokers are known at "+g.BrokerAddr(), func() bool {
			answer = string(g.want(0, "", remoting.QueryAssignment, "", body).Body)
			return strings.Contains(answer, `"broker-a"`) && strings.Contains(answer, `"broker-b"`)
		})
		assert.Equal(t, strings.Count(answer, `"messageQueue":`), 2, answer)
	}
}
