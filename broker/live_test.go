package broker_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// configure changes keys while the broker runs, and returns the answer.
func (l *lab) configure(lines ...string) *remoting.Command {
	l.t.Helper()
	return l.ask(remoting.UpdateBrokerConfig, nil, []byte(strings.Join(lines, "\n")))
}

func (l *lab) mustConfigure(lines ...string) {
	l.t.Helper()
	reply := l.configure(lines...)
	require.Equal(l.t, reply.Code, remoting.Success, "%q: code %d: %s", lines, reply.Code, reply.Remark)
}

// otherValues holds valid non-default values for live keys.
var otherValues = map[string]string{"namesrvAddr": "127.0.0.1:1", "messageDelayLevel": "1s 5s", "deleteWhen": "03", "brokerPermission": "4", "popFromRetryProbabilityForPriority": "50", "defaultMessageRequestMode": "POP", "defaultPopShareQueueNum": "3",
	"coldReadGroupThresholds": "G:1", "inSyncReplicas": "2", "totalReplicas": "2"}

// TestLiveConfig_EveryKey: each key that is marked live can be changed, shows its value at once (26),
// and has it after a restart.
func TestLiveConfig_EveryKey(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.open(startMs)
	want := make(map[string]string)
	for _, k := range config.Keys() {
		if !k.Live {
			continue
		}
		value := otherValues[k.Name]
		if n, err := strconv.ParseInt(k.Default, 10, 64); value == "" && err == nil {
			value = strconv.FormatInt(max(n-1, 1-n), 10) // 1 for a default of 0
		} else if b, err := strconv.ParseBool(k.Default); value == "" && err == nil {
			value = strconv.FormatBool(!b)
		}
		l.mustConfigure(k.Name + "=" + value)
		want[k.Name] = value
	}
	check := func(when string) {
		t.Helper()
		for _, p := range rig.Made(config.ParseProperties(string(l.call(remoting.GetBrokerConfig, nil, nil).Body))) {
			if value, changed := want[p.Key]; changed && p.Value != value {
				t.Errorf("%s: %s=%s, want %s", when, p.Key, p.Value, value)
			}
		}
	}
	check("at once")
	l.close()
	l.open(startMs)
	check("after a restart")
	l.close()
	l.config.FileReservedTime, want["fileReservedTime"] = 100, "100"
	l.openUntilTheEnd()
	check("configured anew")
}

// Pending messages keep their due time, new ones get the new delay, and an added level works at once.
func TestLiveConfig_DelayLevels(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.config.MessageDelayLevel = "10s 20s"
	l.openUntilTheEnd()
	l.send("T", 0, "old 1", 1)
	l.send("T", 0, "clamped to 2", 3)
	l.mustConfigure("messageDelayLevel=2s 40s 5s")
	l.send("T", 0, "new 1", 1)
	l.send("T", 0, "new 3", 3)
	for _, step := range []struct {
		by   time.Duration
		want []string
	}{
		{1999 * time.Millisecond, nil},
		{time.Millisecond, []string{"new 1"}},
		{3 * time.Second, []string{"new 1", "new 3"}},
		{5 * time.Second, []string{"new 1", "new 3", "old 1"}},
		{10 * time.Second, []string{"new 1", "new 3", "old 1", "clamped to 2"}},
	} {
		l.advance(step.by)
		assert.Equal(t, fmt.Sprint(l.bodies("T")), fmt.Sprint(step.want), "%v on", step.by)
	}
	l.wantRefused(l.configure("messageDelayLevel=1s 2x"), remoting.InvalidParameter, "2x")
	l.wantRefused(l.configure("messageDelayLevel="+strings.TrimSpace(strings.Repeat("1s ", 19))), remoting.InvalidParameter, "restart")
}

// TestLiveConfig_TopicsAndPermission: routes and automatic creation follow.
func TestLiveConfig_TopicsAndPermission(t *testing.T) {
	t.Parallel()
	l := opened(t)
	var told []string
	l.broker.Topics().OnChange(func(changed []*topic.Config, deleted []string) {
		told = append(told, fmt.Sprint(len(changed) > 0, deleted))
	})
	version := l.broker.Topics().DataVersion()
	l.mustConfigure("brokerPermission=4")
	if len(told) != 1 || l.broker.Topics().DataVersion().Counter == version.Counter || l.broker.Config().BrokerPermission != 4 {
		t.Errorf("told %q: name servers hear of a permission at once, under a new version", told)
	}
	assert.Equal(t, l.gauge("rocketmq_broker_permission", nil), 4, "rocketmq_broker_permission")
	l.mustConfigure("defaultTopicQueueNums=3")
	require.Equal(l.t, l.broker.Topics().GetString(message.TopicAutoCreate).WriteQueueNums, 3)
	l.mustConfigure("autoCreateTopicEnable=false", "autoCreateSubscriptionGroup=false")
	c := l.broker.Topics().GetString(message.TopicAutoCreate)
	assert.True(t, c == nil, "the topic that others inherit from is %+v, want none", c)
	l.mustConfigure("autoCreateTopicEnable=true")
	l.send("T", 0, "creates the topic", 0)
	require.Equal(l.t, l.broker.Topics().GetString("T").WriteQueueNums, 2)
}

// New half messages use the new check times and the new maximum.
func TestLiveConfig_Transactions(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.config.TransactionTimeOut, l.config.TransactionCheckInterval, l.config.TransactionCheckMax = 60_000, 60_000, 15
	l.openUntilTheEnd()
	p := l.produce("P")
	l.mustConfigure("transactionTimeOut=2000", "transactionCheckInterval=3000", "transactionCheckMax=2")
	p.prepare("T", "open")
	for _, step := range []struct {
		by    time.Duration
		asked int
	}{{1999 * time.Millisecond, 0}, {time.Millisecond, 1}, {2999 * time.Millisecond, 0}, {time.Millisecond, 1}, {time.Minute, 0}} {
		l.advance(step.by)
		assert.Equal(t, len(p.questions()), step.asked, "%v on: questions", step.by)
	}
	assert.Equal(t, l.broker.OpenTransactions(), 0, "transactions are open")
}

// TestLiveConfig_Trace: producers are told at once whether to trace.
func TestLiveConfig_Trace(t *testing.T) {
	t.Parallel()
	l := opened(t)
	p := l.produce("P")
	for _, on := range []string{"true", "false", "true"} {
		l.mustConfigure("traceOn=" + on)
		reply := p.trySend("T", "key"+on)
		if got, _ := reply.Ext.Get("TRACE_ON"); reply.Code != remoting.Success || string(got) != on {
			t.Errorf("code %d, TRACE_ON %q, want %s", reply.Code, got, on)
		}
	}
}
