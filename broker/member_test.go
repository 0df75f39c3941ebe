package broker_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/headers"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

// member is a consumer: its connection and its progress in each queue.
type member struct {
	l        *lab
	id       uint64
	clientID string
	group    string
	language remoting.Language
	silent   bool // never commits

	holds atomic.Int64 // the backlog that it reports

	mu      sync.Mutex // guards the fields below
	opaque  int32
	waiting map[int32]chan *remoting.Command
	taken   map[string]int64 // messages that it holds, by queue
	done    map[string]int64 // offset below which it has finished, by queue
	gone    chan struct{}
	wg      sync.WaitGroup
}

// join brings a Java client online, which leaves when the test ends.
func (l *lab) join(group, consumeType, model, expression string, topics ...string) *member {
	l.t.Helper()
	return l.joinBy(remoting.LanguageJava, group, consumeType, model, "TAG", expression, topics...)
}

func (l *lab) joinBy(language remoting.Language, group, consumeType, model, expressionType, expression string, topics ...string) *member {
	l.t.Helper()
	m := &member{
		l: l, id: 1<<40 + l.conns.Add(1), group: group, language: language, waiting: make(map[int32]chan *remoting.Command),
		taken: make(map[string]int64), done: make(map[string]int64), gone: make(chan struct{}),
	}
	m.clientID = fmt.Sprintf("client-%d", m.id&0xffff)
	data := remoting.ConsumerData{GroupName: group, ConsumeType: consumeType, MessageModel: model, ConsumeFromWhere: "CONSUME_FROM_FIRST_OFFSET"}
	for _, topic := range topics {
		data.SubscriptionDataSet = append(data.SubscriptionDataSet, remoting.SubscriptionData{Topic: topic, SubString: expression, SubVersion: 1, ExpressionType: expressionType})
	}
	body := require.Value(json.Marshal(remoting.HeartbeatData{ClientID: m.clientID, ConsumerDataSet: []remoting.ConsumerData{data}}))(l.t)
	reply := m.do(remoting.HeartBeat, &remoting.ExtWriter{}, body)
	require.True(l.t, reply != nil && reply.Code == remoting.Success, "heartbeat: %+v", reply)
	rig.Cleanup(l.t, m.leave)
	return m
}

// leave ends the connection.
func (m *member) leave() {
	if m.Closed() {
		return
	}
	close(m.gone)
	m.l.broker.ConnClosed(m)
	m.wg.Wait()
}

// do sends a request; nil when the connection ended before the answer.
func (m *member) do(code int32, ext *remoting.ExtWriter, body []byte) *remoting.Command {
	m.mu.Lock()
	m.opaque++
	opaque, answer := m.opaque, make(chan *remoting.Command, 1)
	m.waiting[opaque] = answer
	m.mu.Unlock()
	m.l.serve(m, m.language, code, opaque, ext, body)
	select {
	case reply := <-answer:
		return reply
	case <-m.gone:
		return nil
	}
}

// consume pulls a queue like a push consumer. Messages stay unfinished until finish.
func (m *member) consume(topic string, queueID int32, from int64) {
	m.wg.Go(func() {
		queue := place(topic, queueID)
		m.mu.Lock()
		m.done[queue] = from
		m.mu.Unlock()
		for offset := from; ; {
			m.mu.Lock()
			commit := m.done[queue]
			m.mu.Unlock()
			reply := m.pull(topic, queueID, offset, commit)
			if reply == nil {
				return
			}
			var head remoting.PullMessageResponse
			if !assert.NoError(m.l.t, remoting.DecodeHeader(&reply.Ext, &head)) {
				return
			}
			taken := count(m.l.t, reply.Body)
			m.mu.Lock()
			if reply.Code == remoting.Success {
				m.taken[queue] += taken
			} else if m.taken[queue] == 0 && !m.silent {
				m.done[queue] = head.NextBeginOffset
			}
			m.mu.Unlock()
			offset = head.NextBeginOffset
		}
	})
}

// take consumes a queue and waits until the member holds n of its messages.
func (m *member) take(topic string, queueID int32, from, n int64) {
	m.l.t.Helper()
	m.consume(topic, queueID, from)
	await.Until(m.l.t, "the delivery from "+topic, func() bool { return m.took(topic, queueID) == n })
}

func (m *member) pull(topic string, queueID int32, offset, commit int64) *remoting.Command {
	req := remoting.PullMessageRequest{
		ConsumerGroup: []byte(m.group), Topic: []byte(topic), QueueID: queueID, QueueOffset: offset, MaxMsgNums: 32,
		SysFlag: remoting.PullFlagSuspend, SuspendTimeoutMillis: 20_000,
	}
	if commit > 0 {
		req.SysFlag, req.CommitOffset = req.SysFlag|remoting.PullFlagCommitOffset, commit
	}
	return m.do(remoting.PullMessage, headers.Of(&req), nil)
}

// pop pops messages and returns their pop time.
func (m *member) pop(topic string, n int32) (popTime int64) {
	req := remoting.PopMessageRequest{ConsumerGroup: []byte(m.group), Topic: []byte(topic), QueueID: -1, MaxMsgNums: n, InvisibleTime: 60_000}
	reply := m.do(remoting.PopMessage, headers.Of(&req), nil)
	var head remoting.PopMessageResponse
	require.NoError(m.l.t, remoting.DecodeHeader(&reply.Ext, &head))
	require.Equal(m.l.t, count(m.l.t, reply.Body), int64(n))
	return head.PopTime
}

// ack acknowledges a message of queue 0 of a stored topic.
func (m *member) ack(topic string, offset, popTime int64) {
	req := remoting.AckMessageRequest{ConsumerGroup: []byte(m.group), Topic: []byte(topic), Offset: offset, ExtraInfo: handle(popTime, offset)}
	reply := m.do(remoting.AckMessage, headers.Of(&req), nil)
	require.Equal(m.l.t, reply.Code, remoting.Success, "ack: %+v", reply)
}

// putOff changes the invisible time of a message of queue 0.
func (m *member) putOff(topic string, offset, popTime, invisibleMs int64) {
	req := remoting.ChangeInvisibleTimeRequest{
		ConsumerGroup: []byte(m.group), Topic: []byte(topic), Offset: offset, ExtraInfo: handle(popTime, offset), InvisibleTime: invisibleMs,
	}
	reply := m.do(remoting.ChangeMessageInvisibleTime, headers.Of(&req), nil)
	require.Equal(m.l.t, reply.Code, remoting.Success, "change: %+v", reply)
}

func handle(popTime, offset int64) []byte {
	return fmt.Appendf(nil, "0 %d 60000 1 0 broker-a 0 %d", popTime, offset)
}

// finish ends the work on everything below an offset.
func (m *member) finish(topic string, queueID int32, below int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.taken[place(topic, queueID)] -= below - m.done[place(topic, queueID)]
	m.done[place(topic, queueID)] = below
}

func (m *member) took(topic string, queueID int32) int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.taken[place(topic, queueID)]
}

func place(topic string, queueID int32) string { return fmt.Sprintf("%s-%d", topic, queueID) }

func count(t require.T, body []byte) int64 { return int64(len(rig.Records(t, body))) }

// Call answers GET_CONSUMER_RUNNING_INFO as the Java client does: with objects as keys.
func (m *member) Call(_ context.Context, code int32, _ *remoting.ExtWriter, _ []byte) (*remoting.Command, error) {
	if code != remoting.GetConsumerRunningInfo {
		return nil, fmt.Errorf("code %d", code)
	}
	body := fmt.Sprintf(`{"mqTable":{{"brokerName":"other","queueId":0,"topic":"T"}:{"cachedMsgCount":7},`+
		`{"brokerName":%q,"queueId":0,"topic":"T"}:{"cachedMsgCount":%d,"droped":false,"transactionMsgCount":0}}}`, m.l.config.BrokerName, m.holds.Load())
	return &remoting.Command{Code: remoting.Success, Body: []byte(body)}, nil
}

func (m *member) ID() uint64                 { return m.id }
func (m *member) RemoteAddr() netip.AddrPort { return netip.MustParseAddrPort("127.0.0.1:4000") }
func (m *member) LocalAddr() netip.AddrPort  { return netip.MustParseAddrPort("127.0.0.1:10911") }
func (m *member) Close(string)               {}

func (m *member) Closed() bool {
	select {
	case <-m.gone:
		return true
	default:
		return false
	}
}

func (m *member) Send(frame []byte) error { return m.SendParts(frame, nil, nil) }

func (m *member) SendParts(head []byte, parts [][]byte, release func()) error {
	reply, err := received(head, parts, release)
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if answer := m.waiting[reply.Opaque]; answer != nil && reply.IsResponse() {
		delete(m.waiting, reply.Opaque)
		answer <- reply
	}
	return nil
}

// passively joins a clustering push-consumer group.
func (l *lab) passively(group string, topics ...string) *member {
	return l.join(group, client.ConsumePassively, client.Clustering, "*", topics...)
}

// After a restart, the member list is complete before the first heartbeats.
func TestMembersOverARestart(t *testing.T) {
	l := openedLab(t)
	for range 2 {
		l.passively("G", "T")
	}
	before := l.members("G")
	require.Len(t, before, 2, "members")
	l.broker.StopHolding()
	l.restart()
	assert.EqualSlices(t, l.members("G"), before, "members")
}

// members asks for a group's client IDs.
func (l *lab) members(group string) []string {
	l.t.Helper()
	req := remoting.GetConsumerListByGroupRequest{ConsumerGroup: group}
	var body remoting.ConsumerListBody
	require.NoError(l.t, fastjson.Unmarshal(l.call(remoting.GetConsumerListByGroup, headers.Of(&req), nil).Body, &body))
	return body.ConsumerIDList
}

// After a restart, members can pull before their first heartbeat.
func TestPullAfterARestart(t *testing.T) {
	l := openedLab(t)
	l.send("T", 0, "a", 0)
	l.passively("G", "T").leave()
	l.restart()
	for _, version := range []int64{1, 0} { // as Java clients name it, and as the Go client does
		o := &orderly{m: &sharing{lab: l, t: t}, conn: &wireConn{id: 1<<40 + l.conns.Add(1)}}
		req := remoting.PullMessageRequest{
			ConsumerGroup: []byte("G"), Topic: []byte("T"), MaxMsgNums: 32, SubVersion: version, ExpressionType: []byte("TAG"),
		}
		if reply := o.do(remoting.PullMessage, headers.Of(&req), nil); reply.Code != remoting.Success || count(t, reply.Body) != 1 {
			t.Errorf("version %d: code %d: %s, %d messages", version, reply.Code, reply.Remark, count(t, reply.Body))
		}
	}
}
