package cases

import (
	"strconv"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// Clients derive the retry flag from a message's topic and look its queue up under that flag.
func TestPop_OfARetryTopicItself(t *testing.T) {
	t.Parallel()
	c := dialBroker(t)
	group := suite.Name(t, "g")[20:]
	topic := "%RETRY%" + group
	join(t, c, group, topic)
	fill(t, c, topic, 2)
	got := c.MustPop(t, wire.Pop{Group: group, Topic: topic, QueueID: wire.AnyQueue})
	wantPopped(t, "pop", got, "x", "x")
	if got.Ext["startOffsetInfo"] != "1 0 0" || got.Ext["msgOffsetInfo"] != "1 0 0,1" {
		t.Errorf("header %v, want retry flag 1", got.Ext)
	}
	if m := got.Messages[0]; m.Topic != topic || m.Properties["POP_CK"] != "" {
		t.Errorf("message of %s with %v, want it as stored", m.Topic, m.Properties)
	}
	code := c.Ack(t, got.Messages[0]).Code
	suite.Differs(t, "cases/ack-of-popped-retry-topic", code == wire.Success, "code "+strconv.Itoa(code))
}

func TestPop_SeparateRetryQueuesKeepPriorities(t *testing.T) {
	t.Parallel()
	target := peer.StartTarget(t, map[string]string{"useSeparateRetryQueue": "true"})
	c := wire.Dial(t, target.BrokerAddr)
	const topic, group, retry = "jobs", "workers", "%RETRY%workers_jobs"
	p := wire.Pop{Group: group, Topic: topic, QueueID: wire.AnyQueue, Invisible: time.Hour}
	// failAndRetry gives a message of each queue back, and pops the retries.
	failAndRetry := func(queues int, ids ...int) wire.Popped {
		config := wire.Topic{Name: topic, Read: queues, Write: queues, Perm: wire.ReadWrite, Attributes: "+message.type=PRIORITY"}
		wantCode(t, "topic", c.CreateTopic(t, config), wire.Success)
		for _, id := range ids {
			c.MustSend(t, wire.Send{Topic: topic, QueueID: id, Body: []byte(strconv.Itoa(id))})
			c.Settle(t, topic, id, 1)
		}
		for _, m := range c.MustPop(t, p).Messages {
			wantCode(t, "give back", c.ChangeInvisible(t, &m, time.Second), wire.Success)
		}
		for _, id := range ids {
			c.Settle(t, retry, id, 1)
		}
		return c.MustPop(t, p)
	}
	got := failAndRetry(3, 0, 1, 2)
	wantPopped(t, "retries", got, "2", "1", "0")
	assert.Equal(t, got.Ext["startOffsetInfo"], "1 2 0;1 1 0;1 0 0", "startOffsetInfo")
	for _, m := range got.Messages {
		wantCode(t, "ack", c.Ack(t, m), wire.Success)
	}
	wantPopped(t, "retries after the topic grew", failAndRetry(5, 3, 4), "4", "3")
}

func TestPop_OfNoMessages(t *testing.T) {
	t.Parallel()
	c := dialBroker(t)
	topic, group := filled(t, c, 1, 2)
	p := wire.Pop{Group: group, Topic: topic, QueueID: wire.AnyQueue}
	for _, poll := range []string{"0", "200"} {
		header := p.Header()
		header["maxMsgNums"], header["pollTime"] = "0", poll
		answer := c.Call(t, wire.PopMessage, header, nil)
		if answer.Code != wire.PollingTimeout || poll == "0" && answer.Ext["restNum"] != "2" {
			t.Errorf("pollTime %s: %v, want code 210 and restNum 2", poll, answer)
		}
	}
	wantPopped(t, "afterwards", c.MustPop(t, p), "0", "1")
}
