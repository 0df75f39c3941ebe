package node_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/node"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// operated is a server with a topic T of one queue and ten messages, and an operator's client.
type operated struct {
	*testing.T
	*node.Instance
	admin *admin.Client
}

func operate(t *testing.T) operated {
	t.Helper()
	o := operated{T: t, Instance: start(t, t.TempDir())}
	o.admin = admin.New(admin.Options{NameServers: []string{o.NameServerAddr()}, Timeout: await.Patience})
	t.Cleanup(func() {
		o.admin.Close()
		require.NoError(o, o.Close(context.Background()))
	})
	require.NoError(o, o.Control().CreateTopic(t.Context(), "T", 1))
	for range 10 {
		require.Value(o.Control().Produce(t.Context(), control.Produce{Topic: "T", Body: []byte("x")}))(o)
	}
	return o
}

// join connects a member that subscribes to T.
func (o operated) join(group, model string) { o.subscribe(group, model, "T") }

func (o operated) subscribe(group, model, topic string) {
	conn := dial(o, o.BrokerAddr())
	_, err := conn.Call(o.Context(), remoting.HeartBeat, nil, fmt.Appendf(nil, `{"clientID":"c","consumerDataSet":[{"groupName":%q,
		"consumeType":"CONSUME_PASSIVELY","messageModel":%q,"subscriptionDataSet":[{"topic":%q,"subString":"*"}]}]}`, group, model, topic))
	require.NoError(o, err)
}

func (o operated) pop(group string, messages, invisibleMs int) {
	reply := call(o.T, o.BrokerAddr(), remoting.PopMessage, map[string]string{
		"consumerGroup": group, "topic": "T", "queueId": "-1", "maxMsgNums": fmt.Sprint(messages), "invisibleTime": fmt.Sprint(invisibleMs),
		"pollTime": "0", "bornTime": fmt.Sprint(time.Now().UnixMilli()), "initMode": "0",
	}, "")
	require.Equal(o, reply.Code, remoting.Success, reply.Remark)
}

// lags returns a group's lag according to the command line, the test API, the metrics and the console.
func (o operated) lags(group string) string {
	asked := require.Value(o.admin.Lag(o.Context(), group))(o)
	tested := require.Value(o.Control().Lag(group, ""))(o)
	scraped := 0.0
	for name, value := range metrics(o.T, o.HTTPAddr()) {
		if strings.HasPrefix(name, "rocketmq_consumer_lag_messages{") && strings.Contains(name, `consumer_group="`+group+`"`) {
			scraped += value
		}
	}
	return fmt.Sprintf("%d %d %v %s", asked.Lag, tested.Lag, scraped, o.lagOnPage("groups", group))
}

func (o operated) lagOnPage(path, group string) string {
	page := o.page("/console/" + path)
	cell := regexp.MustCompile(`>` + group + `</a></td>\s*<td class="n">\d+</td>\s*<td class="n">(\d+)<`).FindStringSubmatch(page)
	require.True(o, cell != nil, "no row of %s in %s", group, page)
	return cell[1]
}

func TestLag_IsOneNumber(t *testing.T) {
	t.Parallel()
	o := operate(t)
	o.join("uncommitted", "CLUSTERING")
	o.join("broadcast", "BROADCASTING")
	o.join("holding", "CLUSTERING")
	o.pop("holding", 3, 3_600_000)
	o.join("retrying", "CLUSTERING")
	o.pop("retrying", 4, 1)
	const all = "10 10 10 10"
	await.Until(t, "the retries", func() bool {
		return o.Control().Broker().Stored("%RETRY%retrying_T") == 4 && o.lags("retrying") == all
	})
	require.NoError(o, o.Control().CreateTopic(t.Context(), "U", 1))
	o.join("divided", "CLUSTERING")
	o.subscribe("divided", "CLUSTERING", "U")
	for _, group := range []string{"retrying", "divided"} {
		assert.Equal(t, o.lagOnPage("topic?topic=T&tab=groups", group), "10", "%s on the page of the topic", group)
	}
	plan := require.Value(o.admin.PlanReset(t.Context(), "retrying", "T", admin.ToEnd))(t)
	assert.Equal(t, plan.Retries, 4, plan)
	for group, want := range map[string]string{"divided": all, "uncommitted": all, "holding": all, "broadcast": "0 0 0 0"} {
		assert.Equal(t, o.lags(group), want, group)
	}
}

func TestPlanReset_CountsNoDeletedMessage(t *testing.T) {
	t.Parallel()
	o := operate(t)
	o.join("G", "CLUSTERING")
	require.Value(o.Control().Broker().Purge("T", 1<<62, false))(t)
	require.Value(o.Control().Produce(t.Context(), control.Produce{Topic: "T", Body: []byte("x")}))(t)
	assert.Equal(t, require.Value(o.admin.PlanReset(t.Context(), "G", "T", admin.ToEnd))(t).Skipped, 1)
}

func TestShrink_IsLogged(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, node.Config{})
	require.NoError(t, g.Control().CreateTopic(t.Context(), "T", 2))
	g.want(0, "", remoting.SendMessageV2, "a=P b=T c=TBW102 d=1 e=1 f=0 g=1 h=0", "x")
	g.want(0, "", remoting.UpdateAndCreateTopic,
		"topic=T defaultTopic=T readQueueNums=1 writeQueueNums=1 perm=6 topicFilterType=SINGLE_TAG order=false", "")
	assert.Equal(t, g.logged("hidden:1"), 1, "got this many lines")
}

func TestReads_CreateNothing(t *testing.T) {
	t.Parallel()
	o := operate(t)
	routeOf := func() []byte {
		return call(t, o.NameServerAddr(), remoting.GetRouteInfoByTopic, map[string]string{"topic": "%RETRY%typo"}, "").Body
	}
	foretold := routeOf()
	fields := map[string]string{"group": "typo", "consumerGroup": "typo", "topic": "T", "queueId": "0", "maxMsgNums": "1"}
	for _, code := range []int32{remoting.GetSubscriptionGroupConfig, remoting.PeekMessage, remoting.PollingInfo, remoting.GetConsumeStats} {
		reply := call(t, o.BrokerAddr(), code, fields, "")
		assert.Equal(t, reply.Code, remoting.Success, "request %d: %s", code, reply.Remark)
	}
	b := o.Control().Broker()
	assert.Equal(t, b.TopicConfig("%RETRY%typo"), nil)
	assert.False(t, b.KnowsGroup("typo"), "topics %v, groups %v", o.Control().Topics(), o.Control().Groups())
	o.join("typo", "CLUSTERING")
	if got := routeOf(); b.TopicConfig("%RETRY%typo") == nil || len(got) == 0 || !bytes.Equal(got, foretold) {
		t.Errorf("the route was %s before the heartbeat and is %s", foretold, got)
	}
}

func TestChanges_KeepWhatTheyAreNotGiven(t *testing.T) {
	t.Parallel()
	o := operate(t)
	b := o.Control().Broker()
	for name, put := range map[string]func(queues int32, kind string) (hidden int64, err error){
		"A": func(queues int32, kind string) (int64, error) {
			return o.admin.PutTopic(t.Context(), "A", queues, kind)
		},
		"B": func(queues int32, kind string) (int64, error) {
			changed, err := o.Control().PutTopic(t.Context(), "B", int(queues), kind)
			return changed.Hidden, err
		},
	} {
		require.NoError(o, o.Control().CreateTopic(t.Context(), name, 16))
		sender := require.Value(o.admin.Sender(t.Context(), name))(o)
		for queueID := range int32(16) {
			require.Value(sender.Send(t.Context(), &admin.ToSend{Body: []byte("x"), QueueID: queueID}))(o)
		}
		call(t, o.BrokerAddr(), remoting.UpdateAndCreateTopic, map[string]string{
			"topic": name, "defaultTopic": "TBW102", "readQueueNums": "16", "writeQueueNums": "12", "perm": "4", "order": "true",
			"topicFilterType": "SINGLE_TAG",
		}, "")
		for _, step := range []struct {
			queues     int32
			kind, want string
		}{{0, "DELAY", "0 16 12 4 true DELAY"}, {10, "", "6 10 10 4 true DELAY"}, {8, "", "2 8 8 4 true DELAY"}} {
			hidden := require.Value(put(step.queues, step.kind))(o)
			c := b.TopicConfig(name)
			got := fmt.Sprint(hidden, c.ReadQueueNums, c.WriteQueueNums, c.Perm, c.Order, " ", c.Attributes["message.type"])
			assert.Equal(t, got, step.want, "%s with %d queues", name, step.queues)
		}
	}
	require.NoError(o, o.admin.PutGroup(t.Context(), "G", func(g *remoting.SubscriptionGroupConfig) { g.ConsumeEnable, g.RetryMaxTimes = false, 3 }))
	retries, err := o.Control().PutGroup(t.Context(), "G", nil, new(true))
	if g := b.GroupConfig("G"); err != nil || retries != 3 || g.ConsumeEnable || !g.ConsumeMessageOrderly {
		t.Errorf("got %+v, %v", g, err)
	}
}

// slowOperations holds the channels by which a test steers a slowOperation, by name.
var slowOperations sync.Map

var slowOperation = operations.Define("test-slow", func(ctx context.Context, _ operations.Target, name string) (string, error) {
	steer, _ := slowOperations.Load(name)
	select {
	case err := <-steer.(chan error):
		return "done", err
	case <-ctx.Done():
		close(steer.(chan error))
		return "", ctx.Err()
	}
})

func TestOperation_OutlastsItsRequestsAndEndsWithItsSender(t *testing.T) {
	t.Parallel()
	cfg, log := config.Default(), logrus.New()
	cfg.BindAddress = "127.0.0.1"
	cfg.ListenPort, cfg.NamesrvListenPort = 0, 0
	cfg.HTTPPort = 0
	log.SetOutput(io.Discard)
	i := require.Value(node.Start(t.Context(), node.Config{Config: cfg, Log: log, Test: &node.TestConfig{Memory: true}}))(t)
	defer i.Close(context.Background())
	client := admin.New(admin.Options{NameServers: []string{i.NameServerAddr()}, Timeout: await.Patience})
	defer client.Close()
	groups := func(ctx context.Context) ([]admin.BrokerGroup, error) { return client.BrokerGroups(ctx, nil) }
	view := require.Value((&operations.Cluster{Client: client, Groups: groups}).View(t.Context(), ""))(t)
	requests := func() int {
		return lists.Count(i.Control().Exchanges(), func(e control.Exchange) bool { return e.Code == remoting.Operate })
	}
	begin := func(ctx context.Context, name string) (steer, result chan error) {
		steer, result = make(chan error), make(chan error, 1)
		slowOperations.Store(name, steer)
		before := requests()
		go func() {
			_, err := slowOperation.On(ctx, view.Home(), name)
			result <- err
		}()
		await.Until(t, "the sender asks again", func() bool { return requests() >= before+3 })
		return steer, result
	}

	steer, result := begin(t.Context(), "fails")
	steer <- control.ErrTooLate
	assert.ErrorIs(t, <-result, control.ErrTooLate)

	ctx, leave := context.WithCancel(t.Context())
	steer, result = begin(ctx, "is left")
	leave()
	assert.ErrorIs(t, <-result, context.Canceled, "after the sender left")
	<-steer // closed when the operation ends
}
