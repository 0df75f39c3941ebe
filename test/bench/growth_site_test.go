package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// A site is a server in which everything grows with the number of topics.
type site struct {
	*peer.Target
	t                  *testing.T
	broker, nameServer *wire.Conn
	topics, groups     int
	clients            []*wire.Conn // each is a member of groupsPerClient groups
	keptAt             time.Time
	message            wire.Sent // in sharedTopic
}

const (
	sharedTopic     = "Shared"                           // every group reads it
	wideTopic       = "Wide"                             // has a queue for every tenth topic
	wideGroup       = "wide"                             // reads every tenth topic
	uniqueKey       = "7F00000100002A9F0000000000000001" // of site.message
	groupsPerClient = 10
	siteQueues      = 4
)

func topicName(i int) string { return fmt.Sprint("Topic", i) }
func groupName(i int) string { return fmt.Sprint("group", i) }

func startSite(t *testing.T, topics int) *site {
	const providers = "org.apache.rocketmq.auth."
	target := peer.StartForBenchmark(t, peer.Ours, map[string]string{
		"channelExpiredTimeout":          "3600000",
		"authenticationMetadataProvider": providers + "authentication.provider.LocalAuthenticationMetadataProvider",
		"authorizationMetadataProvider":  providers + "authorization.provider.LocalAuthorizationMetadataProvider",
	})
	s := &site{Target: target, t: t, topics: topics, groups: topics * 2 / 5}
	s.dial()
	s.broker.MustCreateTopic(t, sharedTopic, siteQueues)
	s.broker.MustCreateTopic(t, wideTopic, topics/10)
	s.message = s.broker.MustSend(t, wire.Send{Topic: sharedTopic, Properties: wire.Properties("UNIQ_KEY", uniqueKey), Body: []byte("x")})
	for queue := 1; queue < siteQueues; queue++ {
		s.send(sharedTopic, queue)
	}
	return s
}

func (s *site) dial() {
	s.broker, s.nameServer = wire.Dial(s.t, s.BrokerAddr), wire.Dial(s.t, s.NameServerAddr)
}

// keepAlive keeps the server from closing the connections as idle.
func (s *site) keepAlive() {
	if time.Since(s.keptAt) < 30*time.Second {
		return
	}
	s.keptAt = time.Now()
	s.must(s.nameServer, remoting.GetBrokerClusterInfo, nil, nil)
	for _, c := range append([]*wire.Conn{s.broker}, s.clients...) {
		s.must(c, remoting.GetMaxOffset, wire.Fields("topic=%s queueId=0", sharedTopic), nil)
	}
}

// each calls do for 0 to n-1, several at a time.
func each(n int, do func(i int)) {
	const callers = 16
	var wg sync.WaitGroup
	for first := range callers {
		wg.Go(func() {
			for i := first; i < n; i += callers {
				do(i)
			}
		})
	}
	wg.Wait()
}

// must makes a request that has to succeed. Any goroutine may call it.
func (s *site) must(c *wire.Conn, code int32, ext map[string]string, body any) {
	encoded, isBytes := body.([]byte)
	if body != nil && !isBytes {
		encoded, _ = json.Marshal(body)
	}
	answer, err := c.Do(s.t.Context(), int(code), ext, encoded)
	assert.False(s.t, (err != nil || answer.Code != wire.Success) && !s.t.Failed(), "request %d %v: %v %v", code, ext, answer, err)
}

func (s *site) send(topic string, queue int, properties ...string) {
	header := wire.Send{Topic: topic, QueueID: queue, Properties: wire.Properties(properties...)}.Header()
	s.must(s.broker, remoting.SendMessageV2, header, []byte("x"))
}

func (s *site) createTopic(i int) {
	s.must(s.broker, remoting.UpdateAndCreateTopic, wire.Fields("topic=%s defaultTopic=TBW102 readQueueNums=%d writeQueueNums=%[2]d perm=6 "+
		"topicFilterType=SINGLE_TAG topicSysFlag=0 order=false", topicName(i), siteQueues), nil)
}

func (s *site) createGroup(i int) {
	s.must(s.broker, remoting.UpdateAndCreateSubscriptionGroup, nil, wire.Group{Name: groupName(i), Enabled: true, RetryQueues: 1, RetryMax: 16})
}

func (s *site) createUser(i int) {
	name := fmt.Sprint("user", i)
	s.must(s.broker, remoting.AuthCreateUser, wire.Fields("username=%s", name), []byte(`{"password":"a long secret"}`))
	s.must(s.broker, remoting.AuthCreateACL, wire.Fields("subject=User:%s", name), fmt.Appendf(nil,
		`{"subject":"User:%s","policies":[{"entries":[{"resource":"Topic:%s","actions":["Pub"],"decision":"Allow"}]}]}`, name, topicName(i)))
}

func (s *site) heartbeat(c *wire.Conn, clientID, group string, topics ...string) {
	type object = map[string]any
	var subscriptions []object
	for _, topic := range topics {
		subscriptions = append(subscriptions, object{"topic": topic, "subString": "*", "expressionType": "TAG", "subVersion": 1})
	}
	s.must(c, remoting.HeartBeat, nil, object{
		"clientID": clientID, "producerDataSet": []object{{"groupName": "producers"}},
		"consumerDataSet": []object{{
			"groupName": group, "consumeType": "CONSUME_PASSIVELY", "messageModel": "CLUSTERING", "subscriptionDataSet": subscriptions,
		}},
	})
}

func (s *site) clientOf(group int) (c *wire.Conn, id string) {
	return s.clients[group/groupsPerClient], fmt.Sprint("client", group/groupsPerClient)
}

func (s *site) connect() {
	for range (s.groups + groupsPerClient - 1) / groupsPerClient {
		s.clients = append(s.clients, wire.Dial(s.t, s.BrokerAddr))
	}
	each(s.groups, func(i int) {
		c, id := s.clientOf(i)
		s.heartbeat(c, id, groupName(i), sharedTopic, topicName(i), "%RETRY%"+groupName(i))
	})
}

func (s *site) commit(group, topic string, queue int) {
	s.must(s.broker, remoting.UpdateConsumerOffset, wire.Fields("consumerGroup=%s topic=%s queueId=%d commitOffset=1", group, topic, queue), nil)
}

func (s *site) fillWide() {
	topics := lists.Of(s.topics/10, func(i int) string { return topicName(10 * i) })
	s.heartbeat(s.broker, "wide", wideGroup, append(topics, wideTopic)...)
	each(len(topics), func(i int) {
		s.send(wideTopic, i)
		s.commit(wideGroup, wideTopic, i)
		s.commit(wideGroup, topics[i], 0)
	})
}

func (s *site) lock(i int) {
	s.must(s.broker, remoting.LockBatchMQ, nil, map[string]any{
		"consumerGroup": wideGroup, "clientId": strconv.Itoa(i), "mqSet": []wire.Queue{{BrokerName: "broker-a", Topic: topicName(i)}},
	})
}

// poll leaves a pull waiting at the end of a queue of the shared topic.
func (s *site) poll(i int) {
	c, _ := s.clientOf(i)
	go func() {
		_, _ = c.Pull(context.Background(), wire.Pull{Group: groupName(i), Topic: sharedTopic, Offset: 1, Suspend: time.Hour}) // ends with c
	}()
}

func (s *site) pop(i int) {
	pop := wire.Pop{Group: groupName(i), Topic: topicName(s.topics - 1 - i), MaxMsgNums: 1, Invisible: time.Hour}
	s.must(s.broker, remoting.PopMessage, pop.Header(), nil)
}

// sendBack gives even groups a dead letter, and odd ones a retry in two hours.
func (s *site) sendBack(i int) {
	level := [...]int{-1, 18}[i%2]
	s.must(s.broker, remoting.ConsumerSendMsgBack, wire.Fields("group=%s offset=%d delayLevel=%d originTopic=%s maxReconsumeTimes=16",
		groupName(i), s.message.CommitLogOffset, level, sharedTopic), nil)
}
