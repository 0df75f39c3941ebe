package controller

import (
	"encoding/json"
	"maps"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/headers"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

type recorded struct {
	Conn   int
	Header struct {
		Code, Flag int32
		ExtFields  map[string]string
	}
	Body string
}

func (l *lab) compare(got *remoting.Command, want recorded) {
	fields := map[string]string{}
	for _, f := range got.Ext.All() {
		fields[string(f.Key)] = string(f.Value)
	}
	parse := func(body []byte) (v any) {
		if len(body) > 0 {
			require.NoError(l, fastjson.Unmarshal(body, &v))
		}
		return v
	}
	if got.Code != want.Header.Code || got.Flag != want.Header.Flag || !maps.Equal(fields, want.Header.ExtFields) ||
		!reflect.DeepEqual(parse(got.Body), parse([]byte(want.Body))) {
		l.Errorf("got  %d %s %v %s\nwant %+v", got.Code, got.Remark, fields, got.Body, want)
	}
}

// In the recording two RocketMQ brokers register with RocketMQ's controller, and the first is killed.
func TestRecording_GetsRocketMQsAnswers(t *testing.T) {
	t.Parallel()
	l := newLab(t, 1)
	l.leader()
	first, second := l.newReplica(), l.newReplica()
	data := require.Value(os.ReadFile("testdata/dledger-5.5.0.jsonl"))(l)
	text := strings.NewReplacer("127.0.0.1:29878", l.addrs[0], `"10000"`, `"3600000"`,
		"127.0.0.1:20911", first.port.Addr().String(), "127.0.0.1:20921", second.port.Addr().String()).Replace(string(data))

	conns := map[int]*client.Conn{}
	var reply *remoting.Command
	var heartbeat recorded
	for line := range strings.Lines(text) {
		var r recorded
		require.NoError(l, json.Unmarshal([]byte(line), &r))
		if conns[r.Conn] == nil {
			conns[r.Conn] = require.Value(client.Dial(l.ctx, l.addrs[0]))(l)
			defer conns[r.Conn].Close()
		}
		switch {
		case r.Header.Flag == remoting.FlagResponse:
			l.compare(reply, r)
			continue
		case r.Header.Code == remoting.NotifyBrokerRoleChanged:
			require.NoError(l, conns[1].Close())
			l.compare(<-second.told, r)
			continue
		case r.Header.Code == remoting.BrokerHeartbeat:
			heartbeat = r
			require.NoError(l, conns[r.Conn].Notify(l.ctx, r.Header.Code, headers.Map(r.Header.ExtFields), nil))
			continue
		case r.Header.Code == remoting.ControllerGetSyncStateData: // the recording omits the second broker's heartbeats
			heartbeat.Header.ExtFields["brokerId"], heartbeat.Header.ExtFields["brokerAddr"] = "2", second.port.Addr().String()
			require.Value(conns[2].Call(l.ctx, remoting.BrokerHeartbeat, headers.Map(heartbeat.Header.ExtFields), nil))(l)
		}
		reply = require.Value(conns[r.Conn].Exchange(l.ctx, r.Header.Code, headers.Map(r.Header.ExtFields), []byte(r.Body)))(l)
	}
}
