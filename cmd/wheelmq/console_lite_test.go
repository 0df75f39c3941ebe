package main

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

func TestConsole_ListsTheLiteTopicsOfAllGroups(t *testing.T) {
	t.Parallel()
	l := newGroupsLab(t)
	a, b := l.join("broker-a"), l.join("broker-b")
	for i, s := range []*server{a, b} {
		call := func(code int32, h remoting.Header, body string) { callBroker(t, client.Dialer{}, s, code, h, body) }
		call(remoting.UpdateAndCreateTopic, &remoting.CreateTopicRequest{
			Topic: "chat", ReadQueueNums: 1, WriteQueueNums: 1, Perm: 6, Attributes: "+message.type=LITE",
		}, "")
		call(remoting.UpdateAndCreateSubscriptionGroup, nil,
			`{"groupName":"agents","consumeEnable":true,"attributes":{"+lite.bind.topic":"chat","+lite.sub.wildcard":"true"}}`)
		send := func(lite, body string) {
			call(remoting.SendMessage, &remoting.SendMessageRequest{
				ProducerGroup: []byte("P"), Topic: []byte("chat"), DefaultTopic: []byte("TBW102"), Properties: []byte("__LITE_TOPIC\x01" + lite),
			}, body)
		}
		for n := i; n < 60; n += 2 {
			send(fmt.Sprintf("user-%02d", n), "hello")
		}
		send("user-58", fmt.Sprint("more ", i))
	}
	l.await("topics chat", "broker-b")
	l.visit(a, "GET /console/topic?topic=chat", http.StatusOK, "Lite topics", ">61</a>", ">agents</a>")
	l.expect(0, "read by: agents", "topics chat")
	l.visit(a, "GET /console/lite?topic=chat", http.StatusOK, "user-49", "after=user-49", `lite=user-58`, "agents")
	l.visit(b, "GET /console/lite?topic=chat&after=user-49", http.StatusOK, "user-50", "user-59", `<td class="n">3</td>`)
	l.visit(b, "GET /console/topic?topic=chat&lite=user-58", http.StatusOK, "more 0", "more 1")
	l.visit(b, "GET /console/topic?topic=chat&lite=nobody", http.StatusOK, "No messages match")
	l.visit(a, "GET /console/lite?topic=none", http.StatusNotFound)
}
