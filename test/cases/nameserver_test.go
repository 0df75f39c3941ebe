package cases

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// TestOldConnectionClosing_KeepsTheFreshRegistration covers a report: a broker registered on a new connection, then its
// old one ended, and the route was gone.
func TestOldConnectionClosing_KeepsTheFreshRegistration(t *testing.T) {
	t.Parallel()
	b := newBroker(t)
	old := dialNameServer(t)
	b.register(t, old)
	fresh := dialNameServer(t)
	b.register(t, fresh)
	old.Close()
	<-old.Closed()
	assert.True(t, b.staysRouted(t), "the route is gone although the broker registered on a new connection")
	fresh.Close()
	suite.Eventually(t, wire.Timeout, "the route ends with the connection that registered it", func() bool {
		_, answer := dialNameServer(t).Route(t, b.topic)
		return answer.Code == wire.TopicNotExist
	})
}

// TestLateUnregister_KeepsTheFreshRegistration covers a report: the unregister request of the old connection arrives
// after the registration on the new one.
func TestLateUnregister_KeepsTheFreshRegistration(t *testing.T) {
	t.Parallel()
	b := newBroker(t)
	old := dialNameServer(t)
	b.register(t, old)
	fresh := dialNameServer(t)
	b.register(t, fresh)
	wantCode(t, "unregister", old.Call(t, wire.UnregisterBroker, b.header(), nil), wire.Success)
	suite.Differs(t, "cases/late-unregister", b.staysRouted(t), "the route is gone after the late unregister")

	b.register(t, fresh)
	wantCode(t, "unregister", fresh.Call(t, wire.UnregisterBroker, b.header(), nil), wire.Success)
	suite.Eventually(t, wire.Timeout, "the connection that registered can unregister", func() bool {
		_, answer := dialNameServer(t).Route(t, b.topic)
		return answer.Code == wire.TopicNotExist
	})
}

// fakeBroker registers itself as a broker with one topic.
type fakeBroker struct{ name, addr, topic string }

func newBroker(t *testing.T) fakeBroker {
	t.Helper()
	// A name server tells brokers apart by address, so each needs its own.
	addr := fmt.Sprintf("127.%d.%d.%d:10911", rand.IntN(256), rand.IntN(256), rand.IntN(256))
	return fakeBroker{name: suite.Name(t, "broker"), addr: addr, topic: suite.Name(t, "topic")}
}

func (b fakeBroker) header() map[string]string {
	return map[string]string{
		"brokerName": b.name, "brokerAddr": b.addr, "clusterName": "other", "brokerId": "0",
		"haServerAddr": b.addr, "compressed": "false", "bodyCrc32": "0",
	}
}

// register sends 103 with two topics: a body with a single one is an increment,
// which is refused to a broker that is not registered.
func (b fakeBroker) register(t *testing.T, c *wire.Conn) {
	t.Helper()
	b.registerAt(t, c, dataVersion{Counter: 1, Timestamp: time.Now().UnixMilli()})
}

// dataVersion says how new the topics of a broker are.
type dataVersion struct {
	Counter      int64 `json:"counter"`
	StateVersion int64 `json:"stateVersion"`
	Timestamp    int64 `json:"timestamp"` // ms since 1970
}

func (b fakeBroker) registerAt(t *testing.T, c *wire.Conn, version dataVersion) {
	t.Helper()
	topic := func(name string) map[string]any {
		return map[string]any{
			"topicName": name, "readQueueNums": 1, "writeQueueNums": 1, "perm": wire.ReadWrite,
			"topicFilterType": "SINGLE_TAG", "topicSysFlag": 0, "order": false,
		}
	}
	body, err := json.Marshal(map[string]any{
		"topicConfigSerializeWrapper": map[string]any{
			"topicConfigTable": map[string]any{b.topic: topic(b.topic), b.name: topic(b.name)},
			"dataVersion":      version,
		},
		"filterServerList": []string{},
	})
	require.NoError(t, err)
	wantCode(t, "register", c.Call(t, wire.RegisterBroker, b.header(), body), wire.Success)
	require.True(t, b.routed(t), "no route after a registration")
}

func (b fakeBroker) routed(t *testing.T) bool {
	t.Helper()
	route, answer := dialNameServer(t).Route(t, b.topic)
	return answer.Code == wire.Success && len(route.Brokers) == 1
}

// staysRouted watches for as long as the name server could need to notice the
// end of a connection or to work off a queued unregister.
func (b fakeBroker) staysRouted(t *testing.T) bool {
	t.Helper()
	for end := time.Now().Add(2 * time.Second); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if !b.routed(t) {
			return false
		}
	}
	return true
}

// TestNameServerRestart_BrokerRegistersAgain covers a report: routes were gone after a restart of the name server. A
// name server of the test's own is the second one of the broker, and loses everything in between.
func TestNameServerRestart_BrokerRegistersAgain(t *testing.T) {
	t.Parallel()
	registered := newRegistrations()
	second := wire.Listen(t, freeport.Addr(t), registered.handle)
	broker := startWithNameServer(t, second.Addr)
	c := wire.Dial(t, broker)

	newTopic(t, c, 1)
	registered.wait(t)
	second.Pause()
	registered.forget()
	second.Resume(t)
	// The shortest period that both servers allow is 10 s.
	registered.wait(t)
}

// startWithNameServer starts a broker that also registers with a name server of
// the test, and returns the broker's address.
func startWithNameServer(t *testing.T, addr string) string {
	t.Helper()
	conf := map[string]string{"namesrvAddr": addr, "registerNameServerPeriod": "10000"}
	if peer.TargetKind() == peer.Ours {
		return peer.StartTarget(t, conf).BrokerAddr
	}
	// The real broker's own name server must be in the list too, and is known by
	// its port only.
	port := require.Value(peer.FreePort())(t)
	conf["namesrvAddr"] = peer.Address(port) + ";" + addr
	p := require.Value(peer.Start(context.WithoutCancel(t.Context()), peer.Options{NamesrvPort: port, Broker: conf}))(t)
	t.Cleanup(func() {
		p.Kill()
		assert.NoError(t, p.Stop())
	})
	return p.BrokerAddr
}

// registrations is the memory of the test's name server.
type registrations struct {
	mu    sync.Mutex
	names map[string]int
	some  chan struct{}
}

func newRegistrations() *registrations {
	return &registrations{names: make(map[string]int), some: make(chan struct{}, 1)}
}

func (r *registrations) handle(f *wire.Frame) *wire.Frame {
	if f.Code == wire.RegisterBroker {
		r.mu.Lock()
		r.names[f.Ext["brokerName"]]++
		r.mu.Unlock()
		select {
		case r.some <- struct{}{}:
		default:
		}
	}
	return &wire.Frame{Code: wire.Success, Ext: map[string]string{"changed": strconv.FormatBool(true)}}
}

func (r *registrations) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.names)
	select {
	case <-r.some:
	default:
	}
}

func (r *registrations) wait(t *testing.T) {
	t.Helper()
	select {
	case <-r.some:
	case <-time.After(slow):
		t.Fatal("no broker registered")
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	assert.True(t, r.names["broker-a"] != 0, "registered: %v, want broker-a", r.names)
}

// TestMemberGroup_ListsTheBrokersOfAName asks for the members of a broker group (901).
func TestMemberGroup_ListsTheBrokersOfAName(t *testing.T) {
	t.Parallel()
	b := newBroker(t)
	c := dialNameServer(t)
	b.register(t, dialNameServer(t))
	ask := func(cluster, name string) (*wire.Frame, string) {
		answer := c.Call(t, wire.GetBrokerMemberGroup, map[string]string{"clusterName": cluster, "brokerName": name}, nil)
		// The real name server does not quote the id.
		return answer, strings.Replace(string(answer.Body), "{0:", `{"0":`, 1)
	}
	answer, got := ask("other", b.name)
	wantCode(t, "members of a registered broker", answer, wire.Success)
	want := `{"brokerMemberGroup":{"brokerAddrs":{"0":"` + b.addr + `"},"brokerName":"` + b.name + `","cluster":"other"}}`
	assert.Equal(t, got, want, "members")
	answer, got = ask("DefaultCluster", "no-such-broker")
	wantCode(t, "members of an unknown broker", answer, wire.Success)
	want = `{"brokerMemberGroup":{"brokerAddrs":{},"brokerName":"no-such-broker","cluster":"DefaultCluster"}}`
	assert.Equal(t, got, want, "members")
}

// TestDataVersion_TellsWhetherToRegisterAgain asks a name server whether it has a broker's topics
// as they are (322).
func TestDataVersion_TellsWhetherToRegisterAgain(t *testing.T) {
	t.Parallel()
	b := newBroker(t)
	c := dialNameServer(t)
	ask := func(version dataVersion) (changed string, known *dataVersion) {
		body := require.Value(json.Marshal(version))(t)
		answer := c.Call(t, wire.QueryDataVersion, b.header(), body)
		wantCode(t, "query of the data version", answer, wire.Success)
		if len(answer.Body) != 0 {
			known = new(dataVersion)
			require.NoError(t, json.Unmarshal(answer.Body, known), "data version %q", answer.Body)
		}
		return answer.Ext["changed"], known
	}
	mine := dataVersion{Counter: 1, Timestamp: time.Now().UnixMilli()}
	if changed, known := ask(mine); changed != "true" || known != nil {
		t.Errorf("of a broker that is not registered: changed %q, version %v; want true and none", changed, known)
	}
	b.registerAt(t, dialNameServer(t), mine)
	if changed, known := ask(mine); changed != "false" || known == nil || *known != mine {
		t.Errorf("of the version that is registered: changed %q, version %v; want false and %v", changed, known, mine)
	}
	newer := dataVersion{Counter: 2, Timestamp: mine.Timestamp}
	if changed, known := ask(newer); changed != "true" || known == nil || *known != mine {
		t.Errorf("of a newer version: changed %q, version %v; want true and %v", changed, known, mine)
	}
}

// TestRegisterTopic_AddsToTheBrokersThatAreThere adds a topic to a broker that is registered, and to one
// that is not (217).
func TestRegisterTopic_AddsToTheBrokersThatAreThere(t *testing.T) {
	t.Parallel()
	b, absent := newBroker(t), newBroker(t)
	c := dialNameServer(t)
	b.register(t, dialNameServer(t))
	topic := suite.Name(t, "added")
	queue := func(broker string) map[string]any {
		return map[string]any{"brokerName": broker, "readQueueNums": 3, "writeQueueNums": 2, "perm": wire.ReadWrite, "topicSysFlag": 0}
	}
	add := func(topic string, brokers ...string) *wire.Frame {
		route := map[string]any{"brokerDatas": []any{}, "filterServerTable": map[string]any{}, "queueDatas": []any{}}
		for _, name := range brokers {
			route["queueDatas"] = append(route["queueDatas"].([]any), queue(name))
		}
		body := require.Value(json.Marshal(route))(t)
		return c.Call(t, wire.RegisterTopicInNameServer, map[string]string{"topic": topic}, body)
	}
	wantCode(t, "add to a registered broker", add(topic, b.name), wire.Success)
	route, answer := c.Route(t, topic)
	wantCode(t, "route of the added topic", answer, wire.Success)
	if len(route.Queues) != 1 || route.Queues[0].BrokerName != b.name || route.Queues[0].ReadQueues != 3 || route.Queues[0].WriteQueues != 2 {
		t.Errorf("the route is %+v, want 3 queues to read and 2 to write on %s", route, b.name)
	}
	nowhere := suite.Name(t, "nowhere")
	wantCode(t, "add to a broker that is not registered", add(nowhere, absent.name), wire.Success)
	_, answer = c.Route(t, nowhere)
	wantCode(t, "route of a topic that no broker has", answer, wire.TopicNotExist)
}

// TestQueueNumbersThatDiffer_AreAllShown covers a report: statistics listed only the queues of the smaller number.
func TestQueueNumbersThatDiffer_AreAllShown(t *testing.T) {
	c := parallelConn(t)
	topic := suite.Name(t, "topic")
	wantCode(t, "create", c.CreateTopic(t, wire.Topic{Name: topic, Read: 8, Write: 4, Perm: wire.ReadWrite}), wire.Success)
	answer := c.Call(t, wire.GetTopicStatsInfo, map[string]string{"topic": topic}, nil)
	wantCode(t, "statistics", answer, wire.Success)
	stats := string(answer.Body)
	// The keys of the table are objects, which is no JSON: counted as text.
	n := strings.Count(stats, `"maxOffset":0`)
	assert.True(t, n == 8 && strings.Count(stats, `"minOffset":0`) == 8, "statistics of %d queues, want 8 from 0 to 0: %s", n, stats)
	suite.Eventually(t, wire.Timeout, "the route shows both numbers", func() bool {
		route, answer := dialNameServer(t).Route(t, topic)
		return answer.Code == wire.Success && len(route.Queues) == 1 && route.Queues[0].ReadQueues == 8 && route.Queues[0].WriteQueues == 4
	})
}

// TestUnknownStatistics_SayWhich covers a report: logs filled with errors about statistics that do not exist.
func TestUnknownStatistics_SayWhich(t *testing.T) {
	answer := parallelConn(t).Call(t, wire.ViewBrokerStatsData, map[string]string{"statsName": "TOPIC_PUT_NUMS", "statsKey": "nosuch"}, nil)
	wantCode(t, "statistics", answer, wire.SystemError)
	assert.Equal(t, answer.Remark, "The stats <TOPIC_PUT_NUMS> <nosuch> not exist", "remark")
}

// TestGroupWithoutProgress_HasEmptyStatistics covers a report: the statistics of a new group failed with "offset table
// is empty".
func TestGroupWithoutProgress_HasEmptyStatistics(t *testing.T) {
	c := parallelConn(t)
	group, topic := suite.Name(t, "group"), suite.Name(t, "topic")
	c.MustCreateTopic(t, topic, 1)
	wire.Introduce(t, suite.Server().BrokerAddr, group, topic)
	answer := c.Call(t, wire.GetConsumeStats, map[string]string{"consumerGroup": group}, nil)
	wantCode(t, "progress", answer, wire.Success)
	assert.Contains(t, string(answer.Body), `"offsetTable":{}`, "progress %s, want an empty table", answer.Body)
	answer = c.Call(t, wire.GetConsumerConnectionList, map[string]string{"consumerGroup": group}, nil)
	wantCode(t, "connections", answer, wire.ConsumerNotOnline)
	assert.Equal(t, answer.Remark, "the consumer group["+group+"] not online", "remark")
}
