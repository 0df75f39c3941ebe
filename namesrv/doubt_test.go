package namesrv

import (
	"io"
	"testing"

	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

var (
	slaveOfA = testBroker{name: "broker-a", addr: "127.0.0.8:10911", id: "1", version: 1, topics: []string{"T"}}
	masterB  = testBroker{name: "broker-b", addr: "127.0.0.7:10911", version: 1, topics: []string{"T"}}
)

func (b testBroker) beat(p *peer) { p.must(remoting.BrokerHeartbeat, b.identity(), nil) }

// join registers a broker over a connection of its own, and sends its first heartbeat.
func (f *fixture) join(b testBroker) *peer {
	p := f.dial("127.0.0.1")
	b.register(p)
	b.beat(p)
	return p
}

func (f *fixture) wantRoute() *peer {
	f.t.Helper()
	client := f.dial("127.0.0.1")
	client.must(remoting.GetRouteInfoByTopic, []string{"topic", "T"}, nil)
	return client
}

func (f *fixture) wantRefusal(why string) {
	f.t.Helper()
	client := f.dial("127.0.0.1")
	client.wantRefused(why, "T", "TBW102")
	client.wantClosed()
}

func (p *peer) wantRefused(why string, topics ...string) {
	p.t.Helper()
	for _, topic := range topics {
		reply := p.call(remoting.GetRouteInfoByTopic, []string{"topic", topic}, nil)
		require.Equal(p.t, reply.Code, remoting.SystemError, topic)
		require.Contains(p.t, reply.Remark, why)
	}
}

func (p *peer) wantClosed() {
	p.t.Helper()
	_, err := p.in.ReadByte()
	require.ErrorIs(p.t, err, io.EOF)
}

func TestRoute_DuringAnElection_ClientsStay(t *testing.T) {
	f := startParallel(t, "", nil)
	f.join(brokerA)
	client := f.wantRoute()
	f.advance(silenceMs + 2_000)
	f.ns.reviewDoubt()
	client.must(remoting.GetRouteInfoByTopic, []string{"topic", "T"}, nil)
}

func TestRoute_AllMastersSilent_ClientsAreSentAway(t *testing.T) {
	f := startParallel(t, "", nil)
	a, b := f.join(brokerA), f.join(masterB)
	client := f.wantRoute()

	f.advance(abandonedMs - 1)
	masterB.beat(b)
	f.advance(abandonedMs - 1)
	f.ns.reviewDoubt()
	f.wantRoute() // one silent group is that group's trouble

	brokerA.register(a) // a master that has lost its group still registers
	f.advance(1)
	client.wantClosed()
	f.wantRefusal("stopped sending heartbeats")
	got := f.ns.check()
	assert.Equal(t, got.State, health.Degraded, "health is %+v", got)

	f.advance(120_000)
	await.Until(t, "the expiry", func() bool { n, _ := f.ns.table.Counts(); return n == 0 })
	f.wantRefusal("stopped sending heartbeats")
	brokerA.register(a)
	f.wantRoute()
}

func TestRoute_MasterWithoutHeartbeats_IsNeverSilent(t *testing.T) {
	f := startParallel(t, "", nil)
	brokerA.register(f.dial("127.0.0.1"))
	f.advance(100_000)
	f.ns.reviewDoubt()
	f.wantRoute()
}

func TestRoute_OwnBrokerCutOff_RefusedUntilItsSuccessorRegisters(t *testing.T) {
	f := startParallel(t, "", nil)
	own := remoting.BrokerIdentity{ClusterName: "C", BrokerName: "broker-a", BrokerAddr: "127.0.0.2:10911"}
	f.ns.RegisterLocal(Registration{BrokerIdentity: own, Topics: brokerA.wrapper()})
	f.join(masterB)
	client := f.wantRoute()
	f.ns.SetCutOff(own, true)
	client.wantClosed()
	f.wantRefusal("neither its broker group nor the controllers")

	// It is back, and a slave now.
	f.advance(1)
	f.ns.SetCutOff(own, false)
	own.BrokerID = 2
	f.ns.RegisterLocal(Registration{BrokerIdentity: own, Topics: brokerA.wrapper()})
	f.wantRefusal("the master of broker-a has not registered")
	f.join(brokerA)
	f.wantRoute()

	f.ns.SetCutOff(own, true)
	f.wantRoute() // the master reaches this name server
}

func TestRoute_CutOffMasterRegistersOverTheNetwork_Refused(t *testing.T) {
	f := startParallel(t, "", nil)
	f.join(brokerA)
	f.ns.SetCutOff(remoting.BrokerIdentity{BrokerName: brokerA.name, BrokerAddr: brokerA.addr}, true)
	f.wantRefusal("neither its broker group nor the controllers")
}

func TestRoute_AfterTheStart_WaitsForTheMaster(t *testing.T) {
	f := startParallel(t, "", nil)
	f.join(slaveOfA)
	f.wantRefusal("the master of broker-a has not registered")
	f.advance(registrationRoundMs)
	f.wantRoute() // it has none, and consumers may read from the slave
}

func TestRoute_MasterThatLeft_IsKnownToBeMissing(t *testing.T) {
	f := startParallel(t, "", nil)
	f.join(slaveOfA)
	f.join(brokerA).must(remoting.UnregisterBroker, brokerA.identity(), nil)
	f.wantRoute()
}

func TestRoute_Doubtful_GoClientGetsNoAnswer(t *testing.T) {
	f := startParallel(t, "", nil)
	f.join(slaveOfA)
	request := remoting.Command{Code: remoting.GetRouteInfoByTopic, Language: remoting.LanguageGo, Version: 317}
	request.Ext.Set("topic", "T")
	client := f.dial("127.0.0.1")
	require.Value(client.conn.Write(remoting.AppendCommand(nil, &request)))(t)
	client.wantClosed()
}

func TestRoute_Refused_TheDefaultTopicIsRefusedToo(t *testing.T) {
	const why = "has not registered"
	for name, goOn := range map[string]func(*fixture, *peer){
		"two threads": func(_ *fixture, p *peer) { p.wantRefused(why, "T", "TBW102", "AUTO_CREATE_TOPIC_KEY") },
		"a consumer":  func(_ *fixture, p *peer) { p.wantRefused(why, "%RETRY%g") },
		"a refresh":   func(f *fixture, _ *peer) { f.advance(closeAfterMs) },
		"a refresh beside sends": func(f *fixture, p *peer) {
			p.wantRefused(why, "T", "TBW102")
			f.advance(closeAfterMs / 2)
			p.wantRefused(why, "T", "TBW102")
		},
		"the doubt ends": func(f *fixture, p *peer) {
			f.join(brokerA)
			p.wantRefused(why, "TBW102")
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := startParallel(t, "", nil)
			f.join(slaveOfA)
			client := f.dial("127.0.0.1")
			client.wantRefused(why, "T")
			goOn(f, client)
			client.wantClosed()
		})
	}
}

func TestRoute_BeforeAnyMaster_NoTopicIsCalledMissing(t *testing.T) {
	f := startParallel(t, "", (*Server).NoteListening)
	f.advance(gatheringMs)
	f.wantRefusal("no master has registered")
	f.advance(registrationRoundMs)
	assert.Equal(t, f.dial("127.0.0.1").call(remoting.GetRouteInfoByTopic, []string{"topic", "T"}, nil).Code, remoting.TopicNotExist)
}

func TestRoute_AtTheStart_WaitsForTheBrokers(t *testing.T) {
	for name, goOn := range map[string]func(*fixture){
		"a restart": func(f *fixture) {
			f.join(brokerA)
			f.ns.expire()
			f.join(masterB)
			f.advance(gatheringMs)
		},
		"a new cluster": func(f *fixture) {
			topics := masterB.wrapper()
			topics.DataVersion.Timestamp = f.wire.NowMillis()
			f.ns.RegisterLocal(Registration{BrokerIdentity: remoting.BrokerIdentity{BrokerName: "broker-b", BrokerAddr: masterB.addr}, Topics: topics, ConnID: 1 << 40})
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := startParallel(t, "", (*Server).NoteListening)
			request := remoting.Command{Code: remoting.GetRouteInfoByTopic}
			request.Ext.Set("topic", "T")
			client := f.dial("127.0.0.1")
			require.Value(client.conn.Write(remoting.AppendCommand(nil, &request)))(t)
			client.must(remoting.GetBrokerClusterInfo, nil, nil) // overtakes the query
			goOn(f)
			assert.Contains(t, require.Value(client.in.ReadString(']'))(t), "broker-b")
		})
	}
}

func TestRoute_RocketMQProfile_HasNoDoubt(t *testing.T) {
	f := startParallel(t, "5.5.0", nil)
	f.join(slaveOfA)
	f.ns.SetCutOff(remoting.BrokerIdentity{BrokerName: "broker-a"}, true)
	f.wantRoute()
}

func (f *fixture) advance(ms int64) { f.wire.Set(f.wire.NowMillis() + ms) }
