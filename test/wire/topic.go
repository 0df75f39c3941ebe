package wire

import (
	"strconv"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/await"
)

// Topic is a topic's configuration as UPDATE_AND_CREATE_TOPIC (17) takes it.
// Perm 0 is meant as 0; ReadWrite is the usual one.
type Topic struct {
	Name        string
	Read, Write int
	Perm        int
	// Attributes is +key=value, separated by commas.
	Attributes string
}

// CreateTopic sends t and returns the answer.
func (c *Conn) CreateTopic(tb testing.TB, t Topic) *Frame {
	tb.Helper()
	return c.Call(tb, CreateTopic, t.Header(), nil)
}

// Header returns the fields of the request that creates the topic.
func (t Topic) Header() map[string]string {
	ext := map[string]string{
		"topic": t.Name, "defaultTopic": "TBW102", "readQueueNums": strconv.Itoa(t.Read),
		"writeQueueNums": strconv.Itoa(t.Write), "perm": strconv.Itoa(t.Perm),
		"topicFilterType": "SINGLE_TAG", "topicSysFlag": "0", "order": "false",
	}
	if t.Attributes != "" {
		ext["attributes"] = t.Attributes
	}
	return ext
}

// MustCreateTopic makes a readable and writable topic of n queues.
func (c *Conn) MustCreateTopic(tb testing.TB, name string, n int) {
	tb.Helper()
	c.CreateTopic(tb, Topic{Name: name, Read: n, Write: n, Perm: ReadWrite}).Must(tb)
}

// Fill makes a topic of one queue that holds n messages.
func (c *Conn) Fill(tb testing.TB, topic string, n int) {
	tb.Helper()
	c.MustCreateTopic(tb, topic, 1)
	for range n {
		c.MustSend(tb, Send{Topic: topic, Body: []byte("x")})
	}
	c.Settle(tb, topic, 0, int64(n))
}

// Route is the answer of a name server about a topic.
type Route struct {
	Queues []struct {
		BrokerName  string `json:"brokerName"`
		ReadQueues  int    `json:"readQueueNums"`
		WriteQueues int    `json:"writeQueueNums"`
		Perm        int    `json:"perm"`
	} `json:"queueDatas"`
	Brokers []struct {
		Cluster    string            `json:"cluster"`
		BrokerName string            `json:"brokerName"`
		Addrs      map[string]string `json:"brokerAddrs"`
	} `json:"brokerDatas"`
}

// Route asks a name server for a topic's route (105).
func (c *Conn) Route(tb testing.TB, topic string) (Route, *Frame) {
	tb.Helper()
	answer := c.Call(tb, GetRouteByTopic, map[string]string{"topic": topic, "acceptStandardJsonOnly": "true"}, nil)
	var route Route
	if answer.Code == Success {
		answer.Decode(tb, &route)
	}
	return route, answer
}

// AwaitRoute waits until a name server has a topic's route.
func (c *Conn) AwaitRoute(tb testing.TB, topic string) (route Route) {
	tb.Helper()
	await.Until(tb, "the route of "+topic, func() bool {
		var answer *Frame
		route, answer = c.Route(tb, topic)
		return answer.Code == Success
	})
	return route
}
