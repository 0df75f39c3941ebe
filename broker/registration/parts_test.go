package registration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

func TestRegister_TableLargerThanAFrame(t *testing.T) {
	if testing.Short() {
		t.Skip("its input is large")
	}
	t.Parallel()
	var names []string
	for i := range 201 {
		names = append(names, fmt.Sprintf("T%03d", i))
	}
	topics := newTable(names...)
	padding := map[string]string{"padding": strings.Repeat("x", remoting.MaxFrameLength/200)}
	setQueues := func(n int32) {
		topics.mu.Lock()
		defer topics.mu.Unlock()
		topics.version++
		for _, name := range names {
			topics.topics[name] = remoting.TopicConfig{TopicName: name, Perm: 6, ReadQueueNums: n, WriteQueueNums: n, Attributes: padding}
		}
	}
	n := startNameServer(t, freeport.Addr(t))
	s := New(Options{
		Identity: remoting.BrokerIdentity{BrokerName: "broker-a", BrokerAddr: "127.0.0.1:10911", ClusterName: "C"},
		Topics:   topics, BrokerPermission: func() int32 { return 6 }, WireClock: clock.Real{}, Log: testlog.Quiet(),
	})
	l := &link{s: s, addr: n.addr(), ctx: t.Context()}
	defer l.unregister()
	registers := func(queues, perm int32) {
		t.Helper()
		require.NoError(t, l.registerAll())
		for _, name := range names {
			if got := n.ns.Route(name).QueueDatas; len(got) != 1 || got[0].ReadQueueNums != queues || got[0].Perm != perm {
				t.Fatalf("%s has %+v, want %d queues with the permission %d", name, got, queues, perm)
			}
		}
	}
	setQueues(1)
	registers(1, 6)
	setQueues(2)
	registers(2, 6)

	operator, err := client.Dial(t.Context(), n.addr())
	require.NoError(t, err)
	defer operator.Close()
	var ext remoting.ExtWriter
	ext.String("brokerName", "broker-a")
	_, err = operator.Call(t.Context(), remoting.WipeWritePermOfBroker, &ext, nil)
	require.NoError(t, err)
	registers(2, 4) // a renewal keeps what the operator has set
	for _, part := range n.registrations() {
		assert.AtLeast(t, len(part), 2, "a name server takes the part %v for an increment", part)
	}
}
