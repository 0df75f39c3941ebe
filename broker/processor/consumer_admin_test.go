package processor_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/remoting"
)

func (l *lab) admin(code int32, fields ext) *remoting.Command {
	l.t.Helper()
	return succeeded(l.t, request(l.t, l.routes, &conn{}, code, fields, ""))
}

func TestWhoConsumesATopic(t *testing.T) {
	l := parallelLab(t)
	l.offsets.Commit([]byte("offline"), []byte("T"), 0, 2)
	l.offsets.Commit([]byte("g"), []byte("T"), 0, 2)
	l.join(client.Clustering, "T", "*", 1)
	assert.Equal(t, string(l.admin(remoting.QueryTopicConsumeByWho, ext{"topic": "T"}).Body), `{"groupList":["g","offline"]}`)
	assert.Equal(t, string(l.admin(remoting.QueryTopicConsumeByWho, ext{"topic": "unknown"}).Body), `{"groupList":[]}`)
	assert.Equal(t, string(l.admin(343, ext{"group": "offline"}).Body), `{"brokerAddr":"127.0.0.1:10911","topicList":["T"]}`, "topics")
}

func TestProducersAndSubscriptions(t *testing.T) {
	l := parallelLab(t)
	assert.Equal(t, string(l.admin(remoting.GetAllProducerInfo, nil).Body), `{"data":{}}`, "producers")
	l.clients.Heartbeat(&conn{id: 5}, &client.Beat{ClientID: "p", Version: 513, Language: remoting.LanguageGo, Producers: []string{"P"}})
	const want = `{"data":{"P":[{"clientId":"p","language":"GO","lastUpdateTimestamp":1000000,"remoteIP":"/127.0.0.1:4000","version":513}]}}`
	assert.Equal(t, string(l.admin(remoting.GetAllProducerInfo, nil).Body), want, "producers")
	query := func(topic string) string {
		return string(l.admin(remoting.QuerySubscriptionByConsumer, ext{"group": "g", "topic": topic}).Body)
	}
	assert.Equal(t, query("T"), `{"group":"g","topic":"T"}`, "offline")
	l.join(client.Clustering, "T", "a", 7)
	const subscribed = `{"group":"g","subscriptionData":{"classFilterMode":false,"codeSet":[],"expressionType":"",` +
		`"subString":"a","subVersion":7,"tagsSet":[],"topic":"T"},"topic":"T"}`
	assert.Equal(t, query("T"), subscribed, "online")
	assert.Equal(t, query("U"), `{"group":"g","topic":"U"}`, "another topic")
}
