package cases

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// wantInBody fails the test unless the answer's body contains all parts.
func wantInBody(t *testing.T, what string, answer *wire.Frame, parts ...string) {
	t.Helper()
	for _, part := range parts {
		assert.Contains(t, string(answer.Body), part, "%s: code %d, body", what, answer.Code)
	}
}

// EMQX writes item sizes that are 4 too small.
func TestBatch_IgnoresItemSizes(t *testing.T) {
	c, topic := parallelConn(t), suite.Name(t, "t")
	c.MustCreateTopic(t, topic, 1)
	var batch []byte
	want := []string{"-4", "0", "9"}
	for _, off := range []int{-4, 0, 9} {
		item := wire.Batch(wire.BatchItem{Body: fmt.Append(nil, off), Properties: "KEYS\x01k"})
		binary.BigEndian.PutUint32(item, uint32(len(item)+off))
		batch = append(batch, item...)
	}
	fields := wire.Send{Topic: topic}.Header()
	fields["m"] = "true"
	c.MustCall(t, wire.SendBatchMessage, fields, batch)
	c.Settle(t, topic, 0, 3)
	assert.EqualSlices(t, wire.Bodies(c.PullAll(t, wire.Pull{Group: topic, Topic: topic})), want)
}

func TestBatch_FlagAsNumber(t *testing.T) {
	c, topic := parallelConn(t), suite.Name(t, "t")
	c.MustCreateTopic(t, topic, 1)
	item := wire.BatchItem{Body: []byte("x")}
	fields := wire.Fields("topic=%s queueId=0 sysFlag=0 bornTimestamp=1 flag=0 batch=1", topic)
	c.MustCall(t, wire.SendMessage, fields, wire.Batch(item, item))
	stored := c.MustSend(t, wire.Send{Topic: topic, Body: item.Body}).QueueOffset
	suite.Differs(t, "cases/batch-flag-as-number", stored == 2, fmt.Sprint(stored, " stored"))
}

func TestHeartbeat_OfTheCppClient(t *testing.T) {
	c, group := parallelConn(t), suite.Name(t, "g")
	body := fmt.Appendf(nil, `{"clientID":"cpp","consumerDataSet":[{"consumeFromWhere":4,"consumeType":1,"groupName":%q,`+
		`"messageModel":0,"subscriptionDataSet":[{"subString":"*","subVersion":"1700000000000","topic":"T"}]}]}`, group)
	c.MustCall(t, wire.Heartbeat, nil, body)
	wantInBody(t, "connections", c.Call(t, wire.GetConsumerConnectionList, wire.Fields("consumerGroup=%s", group), nil),
		"CONSUME_FROM_FIRST_OFFSET", "CONSUME_PASSIVELY", "BROADCASTING", `"subVersion":1700000000000`)
}

func TestBodies_AreReadLikeFastjson(t *testing.T) {
	c := parallelConn(t)
	const refused = ""
	for _, tc := range []struct {
		member, want string
		values       []string
	}{
		{"retryMaxTimes", `"retryMaxTimes":5,`, []string{
			`"5"`, `'5'`, `5.0`, `5.7`, `"5.7"`, `+5`, `05`, `5L`, `[5]`, `5,`, `5 "x":1`, `5,/*c*/"x":1`, "5,//c\n\"x\":1",
		}},
		{"retryMaxTimes", `"retryMaxTimes":1000,`, []string{`1e3`, `"1,000"`}},
		{"retryMaxTimes", `"retryMaxTimes":0,`, []string{`""`, `null`, `"null"`, `false`}},
		{"retryMaxTimes", refused, []string{`"x"`, `" 5"`, `4294967297`}},
		{"consumeEnable", `"consumeEnable":false`, []string{`0`, `2`, `"FALSE"`, `"0"`, `"N"`, `""`, `null`}},
		{"consumeMessageOrderly", `Orderly":true`, []string{`1`, `"true"`, `"1"`, `"Y"`}},
		{"consumeEnable", refused, []string{`"x"`}},
		{"groupRetryPolicy", `"EXPONENTIAL"`, []string{`{"type":0}`, `{"type":"0"}`, `{"type":"exponential"}`}},
		{"groupRetryPolicy", `[1,2]`, []string{`{"customizedRetryPolicy":{"next":["1",2.0]}}`}},
		{"groupRetryPolicy", refused, []string{`{"type":7}`, `[]`}},
		{"subscriptionDataSet", `"topic":"5"`, []string{`[{"topic":5},]`, `{"topic":"5"}`, `Set[{"topic":"\x35"}]`}},
		{"attributes", `{"priority.factor":"5"}`, []string{`{"+priority.factor":5}`}},
		{"attributes", `"attributes":{}`, []string{`""`, `null`}},
	} {
		for _, value := range tc.values {
			group := suite.Name(t, "g")
			body := fmt.Sprintf("{\"groupName\":%q,%q:%s}\x00", group, tc.member, value)
			answer := c.Call(t, wire.UpdateSubscriptionGroup, nil, []byte(body))
			if tc.want == refused {
				wantCode(t, body, answer, wire.SystemError)
				continue
			}
			wantCode(t, body, answer, wire.Success)
			wantInBody(t, body, c.Call(t, codeGroupConfig, wire.Fields("group=%s", group), nil), tc.want)
		}
	}
}

func TestBodies_MissingMembersHaveJavasDefaults(t *testing.T) {
	c, name := parallelConn(t), suite.Name(t, "t")
	c.Call(t, codeTopicList, nil, fmt.Appendf(nil, `{"topicConfigList":[{"topicName":%q}]}`, name))
	wantInBody(t, "topic", c.Call(t, codeTopicConfig, wire.Fields("topic=%s", name), nil), `"perm":6`, `"readQueueNums":16`)
	mode := fmt.Appendf(nil, `{"topic":%q,"consumerGroup":%[1]q}`, name)
	c.MustCall(t, wire.SetMessageRequestMode, nil, mode)
}

func TestHeaders_MissingFields(t *testing.T) {
	broker, ns, name := parallelConn(t), dialNameServer(t), suite.Name(t, "t")
	broker.Fill(t, name, 1)
	for _, tc := range []struct {
		to         *wire.Conn
		code, want int
		fields     string // $ is the topic and the group
	}{
		{broker, 10, 0, "topic=$ queueId=0 sysFlag=0 bornTimestamp=1 flag=0 reconsumeTimes= maxReconsumeTimes=null"},
		{broker, 310, 0, "b=$ e=0 f=0 g=1 h=0"},
		{broker, 310, 1, "b=$ e=0 f=0 g=1 h=0 j="},
		{broker, 11, 1, "consumerGroup=$ topic=$"},
		{broker, 12, 22, "maxNum=1 beginTimestamp=0 endTimestamp=1"},
		{broker, 14, 0, "topic=$ queueId=0"},
		{broker, 15, 26, "topic=$ queueId=0 commitOffset=0"},
		{broker, 17, 1, "topic=$ topicFilterType=SINGLE_TAG"},
		{broker, 30, 1, "topic=$"},
		{broker, 35, 0, "producerGroup=$"},
		{broker, 200050, 0, "consumerGroup=$ topic=$ maxMsgNums=1 invisibleTime=9000 pollTime="},
		{broker, 200052, 0, "consumerGroup=$-peek topic=$ maxMsgNums=1"},
		{broker, 200054, 0, "consumerGroup=$ topic=$"},
		{broker, 200055, 0, "consumerGroup=$ topic=$"},
		{broker, 215, 29, "x=1"},
		{broker, 222, 0, "topic=$ group=$"},
		{broker, 222, 26, "topic=$"},
		{broker, 303, 0, "topic=$"},
		{ns, 100, 1, "key=k"},
		{ns, 101, 22, "key=k"},
		{ns, 102, 0, "key=k"},
		{ns, 105, 17, "x=1"},
		{ns, 205, 0, "x=1"},
		{ns, 216, 0, "x=1"},
		{ns, 219, 22, "x=1"},
		{ns, 224, 0, "x=1"},
	} {
		answer := tc.to.Call(t, tc.code, wire.Fields("%s", strings.ReplaceAll(tc.fields, "$", name)), []byte("x"))
		wantCode(t, fmt.Sprint(tc.code, " ", tc.fields), answer, tc.want)
	}
}

// A .NET client sends no clientID when it stops.
func TestUnregister_WithoutClientID(t *testing.T) {
	c, group := parallelConn(t), suite.Name(t, "g")
	wantCode(t, "heartbeat", c.Heartbeat(t, wire.Member{ClientID: "net", Group: group}), wire.Success)
	c.MustCall(t, wire.UnregisterClient, wire.Fields("consumerGroup=%s", group), nil)
	ids, _ := c.ConsumerIDs(t, group)
	assert.Len(t, ids, 0, "members")
}
