package compat

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/goclient"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

func TestSendSync_ArrivesOnce(t *testing.T) {
	l := parallelLab(t, 4)
	box := l.consume(t)
	p := l.producer(t)
	want := numbered("sync", 20)
	for _, body := range want {
		result := goclient.Send(t, p, primitive.NewMessage(l.topic, []byte(body)))
		assert.True(t, result.MsgID != "" && result.OffsetMsgID != "" && result.TransactionID != "" && result.RegionID == "DefaultRegion", result)
	}
	box.wantOnce(t, want...)
}

func TestSendAsync_CallsBackAndArrivesOnce(t *testing.T) {
	l := parallelLab(t, 4)
	box := l.consume(t)
	p := l.producer(t)
	want := numbered("async", 50)
	var calls sync.WaitGroup
	for _, body := range want {
		calls.Add(1)
		err := p.SendAsync(t.Context(), func(_ context.Context, result *primitive.SendResult, err error) {
			defer calls.Done()
			assert.True(t, err == nil && result.Status == primitive.SendOK, "callback: %v, %v", result, err)
		}, primitive.NewMessage(l.topic, []byte(body)))
		require.NoError(t, err)
	}
	calls.Wait()
	box.wantOnce(t, want...)
}

func TestSendBatch_KeepsOrderAndProperties(t *testing.T) {
	l := parallelLab(t, 4)
	p := l.producer(t)
	want := numbered("batch", 30)
	var batch []*primitive.Message
	for i, body := range want {
		m := primitive.NewMessage(l.topic, []byte(body)).WithTag(fmt.Sprintf("tag%d", i%3))
		m.WithKeys([]string{fmt.Sprintf("key%d", i)})
		batch = append(batch, m)
	}
	result := goclient.Send(t, p, batch...)
	assert.Equal(t, len(strings.Split(result.OffsetMsgID, ",")), len(want), "message ids")
	l.settle(t, len(want))
	got := l.wire.PullAll(t, wire.Pull{Group: l.group, Topic: l.topic, QueueID: result.MessageQueue.QueueId})
	require.Equal(t, len(got), len(want), "%d messages in queue %d, want %d", len(got), result.MessageQueue.QueueId, len(want))
	for i, m := range got {
		if string(m.Body) != want[i] || m.Properties["TAGS"] != fmt.Sprintf("tag%d", i%3) || m.Properties["KEYS"] != fmt.Sprintf("key%d", i) {
			t.Errorf("message %d is %q with %v", i, m.Body, m.Properties)
		}
	}
	l.consume(t).wantOnce(t, want...)
}

func TestSendWithSelector_GoesToTheChosenQueue(t *testing.T) {
	l := parallelLab(t, 4)
	manual := l.producer(t, producer.WithQueueSelector(producer.NewManualQueueSelector()))
	for queue := range l.queues {
		m := l.message("manual %d", queue)
		m.Queue = &primitive.MessageQueue{Topic: l.topic, BrokerName: "broker-a", QueueId: queue}
		result := goclient.Send(t, manual, m)
		assert.True(t, result.MessageQueue.QueueId == queue && result.QueueOffset == 0, "sent to queue %d: %v", queue, result)
	}
	robin := l.producer(t, producer.WithQueueSelector(producer.NewRoundRobinQueueSelector()))
	for i := range l.queues {
		goclient.Send(t, robin, l.message("robin %d", i))
	}
	hash := l.producer(t, producer.WithQueueSelector(producer.NewHashQueueSelector()))
	const hashed = 5
	used := make(map[int]bool)
	for i := range hashed {
		used[goclient.Send(t, hash, l.message("hash %d", i).WithShardingKey("one key")).MessageQueue.QueueId] = true
	}
	l.settle(t, 2*l.queues+hashed)
	assert.Equal(t, len(used), 1, "one sharding key went to this many queues")
	for queue := range l.queues {
		assert.True(t, used[queue] || l.wire.MaxOffset(t, l.topic, queue) == 2, "queue %d: want one manual and one of the round robin", queue)
	}
}

// TestSendToUnknownTopic_CreatesIt is what a first program does.
func TestSendToUnknownTopic_CreatesIt(t *testing.T) {
	l := parallelLab(t, 1)
	l.topic = suite.Name(t, "fresh")
	want := l.sendNumbered(t, "first", 8)
	wire.Introduce(t, l.server.BrokerAddr, l.group, l.topic)
	l.consume(t).wantOnce(t, want...)
}

// TestCompressedBody_ArrivesUnpacked sends what the client compresses by itself.
func TestCompressedBody_ArrivesUnpacked(t *testing.T) {
	l := parallelLab(t, 1)
	body := bytes.Repeat([]byte("compress me "), 10_000)
	goclient.Send(t, l.producer(t), primitive.NewMessage(l.topic, body))
	l.settle(t, 1)
	stored := l.wire.PullAll(t, wire.Pull{Group: l.group, Topic: l.topic})
	if len(stored) != 1 || stored[0].SysFlag&wire.SysFlagCompressed == 0 || len(stored[0].Body) >= len(body) {
		t.Errorf("the body is not stored compressed")
	}
	box := l.consume(t)
	box.wait(t, 1)
	got := box.all()[0]
	assert.True(t, bytes.Equal(got.Body, body), "%d bytes arrived, want the %d that were sent", len(got.Body), len(body))
}

func TestUnicode_SurvivesTheWholeWay(t *testing.T) {
	l := parallelLab(t, 1)
	m := primitive.NewMessage(l.topic, []byte("正文 🚀 \x00\xff")).WithTag("标签")
	m.WithKeys([]string{"订单-1", "🛰"})
	m.WithProperty("名字", "Жук \"quoted\" \\ \n\t;,=")
	goclient.Send(t, l.producer(t), m)
	box := l.consume(t)
	box.wait(t, 1)
	got := box.all()[0]
	if string(got.Body) != "正文 🚀 \x00\xff" || got.GetTags() != "标签" || got.GetKeys() != "订单-1 🛰" {
		t.Errorf("body %q, tag %q, keys %q", got.Body, got.GetTags(), got.GetKeys())
	}
	assert.Equal(t, got.GetProperty("名字"), "Жук \"quoted\" \\ \n\t;,=", "property")
}

// TestViewByMessageID reads a message by the id that the client was given,
// taken apart by the client's own library.
func TestViewByMessageID(t *testing.T) {
	l := parallelLab(t, 2)
	result := goclient.Send(t, l.producer(t), l.message("look at me").WithTag("t"))
	id := require.Value(primitive.UnmarshalMsgID([]byte(result.OffsetMsgID)))(t)
	assert.Equal(t, fmt.Sprintf("%s:%d", id.Addr, id.Port), l.server.BrokerAddr, "the id names")
	m, answer := l.wire.View(t, id.Offset)
	if answer.Code != wire.Success || string(m.Body) != "look at me" || m.QueueID != result.MessageQueue.QueueId ||
		m.QueueOffset != result.QueueOffset || m.Properties["UNIQ_KEY"] != result.MsgID {
		t.Errorf("view of %s: %v, %+v", result.OffsetMsgID, answer, m)
	}
}
