package broker_test

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

const dedupKey = message.PropertyDedupKey

func openLab(t *testing.T) *lab {
	t.Parallel()
	l := opened(t)
	l.setQueues("T", 2, 2)
	return l
}

// idOf returns the UNIQ_KEY of the message with a body.
func idOf(body string) string { return fmt.Sprintf("%032X", body) }

func propertiesOf(named ...string) (props []byte) {
	for pair := range slices.Chunk(named, 2) {
		props = message.PropertyAppend(props, pair[0], pair[1])
	}
	return props
}

func sendHeader(topic string, queueID int32, props []byte) *remoting.ExtWriter {
	ext := new(remoting.ExtWriter)
	req := remoting.SendMessageRequest{
		ProducerGroup: []byte("P"), Topic: []byte(topic), DefaultTopic: []byte(message.TopicAutoCreate), DefaultTopicQueueNums: 2,
		QueueID: queueID, Properties: props, MaxReconsumeTimes: -1,
	}
	req.EncodeV2(ext)
	return ext
}

// offer sends a message with the ID of its body. Its queue follows from that too.
func (l *lab) offer(topic, body string, named ...string) *remoting.Command {
	l.t.Helper()
	props := propertiesOf(append([]string{message.PropertyUniqKey, idOf(body)}, named...)...)
	return l.ask(remoting.SendMessageV2, sendHeader(topic, int32(len(body)%2), props), []byte(body))
}

// offerBatch sends messages that are written as "body" or "body:key".
func (l *lab) offerBatch(messages ...string) *remoting.Command {
	l.t.Helper()
	var items []byte
	for _, m := range messages {
		body, key, _ := strings.Cut(m, ":")
		props := propertiesOf(message.PropertyUniqKey, idOf(body), dedupKey, key)
		items = append(items, make([]byte, 16)...)
		items = append(binary.BigEndian.AppendUint32(items, uint32(len(body))), body...)
		items = append(binary.BigEndian.AppendUint16(items, uint16(len(props))), props...)
	}
	return l.ask(remoting.SendBatchMessage, sendHeader("T", 0, nil), items)
}

func (l *lab) trySetting(attributes string) *remoting.Command {
	var ext remoting.ExtWriter
	remoting.EncodeHeader(&ext, &remoting.CreateTopicRequest{Topic: "T", ReadQueueNums: 2, WriteQueueNums: 2, Perm: 6, Attributes: attributes})
	return l.ask(remoting.UpdateAndCreateTopic, &ext, nil)
}

func (l *lab) setAttributes(attributes string) {
	l.t.Helper()
	reply := l.trySetting(attributes)
	require.Equal(l.t, reply.Code, remoting.Success, "%s: %d %s", attributes, reply.Code, reply.Remark)
}

func fieldIn(reply *remoting.Command, name string) string {
	value, _ := reply.Ext.Get(name)
	return string(value)
}

// answerIn returns all of a send's answer that a duplicate shares with its first.
func answerIn(reply *remoting.Command) (text string) {
	for _, name := range []string{"msgId", "queueId", "queueOffset", "transactionId", "recallHandle"} {
		text += " " + name + "=" + fieldIn(reply, name)
	}
	return text
}

func (l *lab) wantNew(reply *remoting.Command) *remoting.Command {
	l.t.Helper()
	if reply.Code != remoting.Success || fieldIn(reply, remoting.FieldDuplicates) != "" {
		l.t.Fatalf("code %d %s, %q duplicates; want a stored message", reply.Code, reply.Remark, fieldIn(reply, remoting.FieldDuplicates))
	}
	return reply
}

func (l *lab) wantDuplicate(reply, first *remoting.Command) {
	l.t.Helper()
	require.Equal(l.t, reply.Code, remoting.Success)
	require.Equal(l.t, fieldIn(reply, remoting.FieldDuplicates), "1")
	require.Equal(l.t, answerIn(reply), answerIn(first))
}

func (l *lab) wantRefused(reply *remoting.Command, code int32, words string) {
	l.t.Helper()
	require.Equal(l.t, reply.Code, code, "code %d %s; want %d with %q", reply.Code, reply.Remark, code, words)
	require.Contains(l.t, reply.Remark, words)
}

// wantOpenTransaction wants a send to be refused for the transaction that has its key. On a busy machine the send's own
// time-out can come first, so it is repeated then.
func (l *lab) wantOpenTransaction(send func() *remoting.Command) {
	l.t.Helper()
	reply := send()
	for attempt := 0; attempt < 10 && strings.Contains(reply.Remark, "deadline exceeded"); attempt++ {
		reply = send()
	}
	l.wantRefused(reply, remoting.ServiceNotAvailable, "neither committed nor rolled back")
}

// holds compares the sorted bodies in topic T.
func (l *lab) holds(want string) {
	l.t.Helper()
	l.same(strings.Join(slices.Sorted(slices.Values(l.bodies("T"))), " "), want)
}
