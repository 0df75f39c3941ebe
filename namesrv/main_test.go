package namesrv

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"io"
	"net"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
	"github.com/wheelmq/wheelmq/server"
)

// gnet's worker pool is shared by the process and lives as long as it.
func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m,
		goleak.IgnoreAnyFunction("github.com/panjf2000/ants/v2.(*poolCommon).purgeStaleWorkers"),
		goleak.IgnoreAnyFunction("github.com/panjf2000/ants/v2.(*poolCommon).ticktock"),
	)
}

var deadline = await.Patience

// fixture is a name server behind a real socket.
type fixture struct {
	t    *testing.T
	ns   *Server
	sock *server.Server
	wire *clock.Virtual
	set  *difference.Set
}

func start(t *testing.T, profile string, prepare func(*Server)) *fixture {
	t.Helper()
	set, err := difference.NewSet(profile)
	require.NoError(t, err)
	f := &fixture{t: t, wire: clock.NewVirtual(1_000_000), set: set}
	f.ns = New(Options{WireClock: f.wire, Log: testlog.Quiet(), Differences: set})
	if prepare != nil {
		prepare(f.ns)
	}
	f.ns.Start()
	f.sock, err = server.New(server.Options{Name: "namesrv", Addr: "0.0.0.0:0", OnClose: f.ns.ConnClosed, Log: testlog.Quiet(),
		Router: remoting.NewRouter(f.ns.Routes(), remoting.RouterOptions{Log: testlog.Quiet()})})
	require.NoError(t, err)
	require.NoError(t, f.sock.Start())
	t.Cleanup(func() {
		assert.NoError(t, f.sock.Close(await.Deadline(t)))
		assert.NoError(t, f.ns.Close())
	})
	return f
}

// startParallel is start for a test that runs beside others.
func startParallel(t *testing.T, profile string, prepare func(*Server)) *fixture {
	t.Parallel()
	return start(t, profile, prepare)
}

// peer is a client or broker of the fixture.
type peer struct {
	t    *testing.T
	conn net.Conn
	in   *bufio.Reader
	next int32
}

func (f *fixture) dial(ip string) *peer {
	f.t.Helper()
	conn := require.Value(net.Dial("tcp", net.JoinHostPort(ip, itoa(int(f.sock.Addr().Port())))))(f.t)
	f.t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(deadline))
	p := &peer{t: f.t, conn: conn, in: bufio.NewReader(conn)}
	// Event loops number their connections independently. After an answer, a later connection counts as newer.
	const unknownCode = 9999
	p.call(unknownCode, nil, nil)
	return p
}

func (p *peer) call(code int32, fields []string, body []byte) *remoting.Command {
	p.t.Helper()
	return p.callAs(remoting.Version, code, fields, body)
}

// callAs sends a request of a client version; fields are keys and values in turn.
func (p *peer) callAs(version, code int32, fields []string, body []byte) *remoting.Command {
	p.t.Helper()
	p.next++
	req := remoting.Command{Code: code, Version: version, Opaque: p.next, Body: body}
	for i := 0; i < len(fields); i += 2 {
		req.Ext.Set(fields[i], fields[i+1])
	}
	_, err := p.conn.Write(remoting.AppendCommand(nil, &req))
	require.NoError(p.t, err)
	head := make([]byte, 4)
	require.Value(io.ReadFull(p.in, head))(p.t)
	frame := append(head, make([]byte, binary.BigEndian.Uint32(head))...)
	require.Value(io.ReadFull(p.in, frame[4:]))(p.t)
	reply := new(remoting.Command)
	err = remoting.Decode(frame, reply)
	require.True(p.t, err == nil && reply.Opaque == p.next, "reply %d to %d: %v", reply.Opaque, p.next, err)
	return reply
}

func (p *peer) must(code int32, fields []string, body []byte) *remoting.Command {
	p.t.Helper()
	reply := p.call(code, fields, body)
	require.Equal(p.t, reply.Code, remoting.Success, "request %d: code %d, %s", code, reply.Code, reply.Remark)
	return reply
}

// wantAnswer checks the code and the remark of a reply.
func wantAnswer(t *testing.T, reply *remoting.Command, code int32, remark string) {
	t.Helper()
	assert.Equal(t, reply.Code, code, reply.Remark)
	assert.Equal(t, reply.Remark, remark)
}

func (p *peer) route(topic string) (string, bool) {
	p.t.Helper()
	reply := p.call(remoting.GetRouteInfoByTopic, []string{"topic", topic}, nil)
	return string(reply.Body), reply.Code == remoting.Success
}

func (p *peer) routes(topic string) bool {
	_, ok := p.route(topic)
	return ok
}

// testBroker is what a broker registers with.
type testBroker struct {
	name, addr string
	id         string
	version    int64
	timeout    string
	topics     []string
}

func (b testBroker) identity() []string {
	return []string{"brokerName", b.name, "brokerAddr", b.addr, "clusterName", "C", "brokerId", cmp.Or(b.id, "0")}
}

func (b testBroker) wrapper() remoting.TopicConfigWrapper {
	w := remoting.TopicConfigWrapper{DataVersion: remoting.DataVersion{Counter: b.version, Timestamp: 7},
		TopicConfigTable: map[string]remoting.TopicConfig{}}
	for _, name := range b.topics {
		w.TopicConfigTable[name] = remoting.TopicConfig{TopicName: name, Perm: 6, ReadQueueNums: 4, WriteQueueNums: 4, TopicFilterType: "SINGLE_TAG"}
	}
	w.TopicConfigTable["TBW102"] = remoting.TopicConfig{TopicName: "TBW102", Perm: 7, ReadQueueNums: 8, WriteQueueNums: 8}
	return w
}

func (b testBroker) register(p *peer) *remoting.Command {
	p.t.Helper()
	body, err := fastjson.Marshal(remoting.RegisterBrokerBody{FilterServerList: []string{}, TopicConfigSerializeWrapper: b.wrapper()})
	require.NoError(p.t, err)
	fields := append(b.identity(), "haServerAddr", "10.0.0.1:10912", "enableActingMaster", "false", "compressed", "false",
		"bodyCrc32", itoa(int(crc32.ChecksumIEEE(body)&0x7FFFFFFF)))
	if b.timeout != "" {
		fields = append(fields, "heartbeatTimeoutMillis", b.timeout)
	}
	return p.must(remoting.RegisterBroker, fields, body)
}
