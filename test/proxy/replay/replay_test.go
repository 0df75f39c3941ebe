package replay

import (
	"cmp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/test/wire"
	"github.com/wheelmq/wheelmq/wheelmqtest"
)

// fixture describes the server on which a recording was made.
type fixture struct {
	name   string
	topics []wire.Topic
	groups []wire.Group
	// official marks the play of an official client. The plays share their differences in fields.
	official bool
	// idle lists topics whose empty polls run at their recorded length, in the background. Without any,
	// the server shortens all polls.
	idle []string
	// leftovers names the steps whose messages earlier runs had left in their topic. The recorded polls
	// then show neither which messages come next nor their attempts.
	leftovers string
	// early is a poll that was empty in the recording but gets a message here, after some real time.
	early int
	// broker is the broker's name, unless that is broker-a.
	broker string
	// complete, if not nil, adds the events that the recording leaves out.
	complete func([]*event) []*event
}

func topic(name, messageType string) wire.Topic {
	return wire.Topic{Name: name, Read: 2, Write: 2, Perm: wire.ReadWrite, Attributes: "+message.type=" + messageType}
}

func official(name, prefix string) fixture {
	f := fixture{name: name, official: true, groups: []wire.Group{
		{Name: prefix + "Ordered", RetryMax: 1, Orderly: true}, {Name: prefix + "Push", RetryMax: 1},
	}}
	for _, kind := range []string{"Normal", "Delay", "Fifo", "Transaction"} {
		f.topics = append(f.topics, topic(prefix+kind, strings.ToUpper(kind)))
	}
	return f
}

var fixtures = []fixture{
	official("java-5.1.0", "Java"), official("go-5.1.3", "Go"), official("python-5.1.2", "Python"),
	official("node-1.0.8", "Node"), official("rust-5.0.0", "Rust"), liteFixture(),
	{name: "renew", topics: []wire.Topic{topic("Renew", "NORMAL")}},
	{name: "loss", topics: []wire.Topic{topic("Loss", "NORMAL")}, early: 5},
	{
		name: "errors", idle: []string{"ErrUneven", "ErrQueues"}, leftovers: "to be received",
		groups: []wire.Group{{Name: "ErrGroup", RetryMax: 16}, {Name: "ErrOrdered", RetryMax: 16, Orderly: true}},
		topics: []wire.Topic{
			topic("ErrNormal", "NORMAL"), topic("ErrLarge", "NORMAL"), topic("ErrOther", "NORMAL"),
			topic("ErrFifo", "FIFO"), topic("ErrQueues", "FIFO"), topic("ErrDelay", "DELAY"),
			topic("ErrTransaction", "TRANSACTION"), topic("ErrMixed", "MIXED"), topic("ErrPriority", "PRIORITY"),
			{Name: "ErrUntyped", Read: 2, Write: 2, Perm: wire.ReadWrite},
			{Name: "ErrReadOnly", Read: 2, Write: 2, Perm: 4},
			{Name: "ErrWriteOnly", Read: 2, Write: 2, Perm: 2},
			{Name: "ErrUneven", Read: 3, Write: 1, Perm: wire.ReadWrite},
			{Name: "%RETRY%ErrGroup", Read: 1, Write: 1, Perm: wire.ReadWrite},
		},
	},
}

func (f *fixture) start(t *testing.T) *wheelmqtest.Broker {
	keys := []string{
		"brokerName=" + cmp.Or(f.broker, "broker-a"), "autoCreateTopicEnable=false", "enablePropertyFilter=true", "enableMixedMessageType=true",
		"transactionTimeOut=5000", "transactionCheckInterval=30000",
	}
	if f.idle == nil {
		keys = append(keys, "grpcClientConsumerMinLongPollingTimeoutMillis=200", "grpcClientConsumerMaxLongPollingTimeoutMillis=200")
	}
	mq := wheelmqtest.Start(t, append(lists.Map(keys, wheelmqtest.Set), wheelmqtest.VirtualClock())...)
	admin := wire.Dial(t, mq.BrokerAddr())
	for _, topic := range f.topics {
		admin.CreateTopic(t, topic).Must(t)
	}
	for _, group := range f.groups {
		admin.MustCreateGroup(t, group)
	}
	return mq
}

func TestReplay(t *testing.T) {
	replays := map[string]func(*testing.T, *differences){"frames": replayFrames, "lite-proxy-to-broker": replayLiteBroker}
	for _, f := range fixtures {
		replays[f.name] = f.replay
	}
	observed := &differences{seen: make(map[difference]bool)}
	var finished atomic.Int32
	var wg sync.WaitGroup
	for name, replay := range replays {
		wg.Go(func() {
			t.Run(name, func(t *testing.T) {
				replay(t, observed)
				finished.Add(1)
			})
		})
	}
	wg.Wait()
	observed.check(t, int(finished.Load()) == len(replays))
}
