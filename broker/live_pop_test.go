package broker_test

import (
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// trySend sends a message to queue 0 of topic T, and returns the answer.
func (l *lab) trySend(body string) *remoting.Command {
	l.t.Helper()
	var ext remoting.ExtWriter
	req := remoting.SendMessageRequest{
		ProducerGroup: []byte("P"), Topic: []byte("T"), DefaultTopic: []byte("TBW102"), DefaultTopicQueueNums: 1,
	}
	req.EncodeV2(&ext)
	return l.ask(remoting.SendMessageV2, &ext, []byte(body))
}

// maxMessageSize changes at once, within the log file size. Refusals name it, and accepted messages are still
// delivered.
func TestLiveConfig_MaxMessageSize(t *testing.T) {
	t.Parallel()
	l := opened(t)
	body := strings.Repeat("x", 2000)
	l.send("T", 0, body, 1)
	l.mustConfigure("maxMessageSize=1999")
	l.wantRefused(l.trySend(body), remoting.MessageIllegal, "length limit 1999B,")
	reply := l.trySend(body[1:])
	assert.Equal(t, reply.Code, remoting.Success, reply.Remark)
	l.advance(time.Second)
	assert.Equal(t, len(l.bodies("T")), 2, "messages in T, want that of before, which was delayed, too")
	l.mustConfigure("maxMessageSize=2000")
	if reply := l.trySend(body); reply.Code != remoting.Success {
		t.Errorf("raised: code %d: %s", reply.Code, reply.Remark)
	}
	l.wantRefused(l.configure("maxMessageSize=8388608"), remoting.InvalidParameter, "mappedFileSizeCommitLog")
}

// popCode pops from queue 0 without waiting and returns the code of the answer.
func (l *lab) popCode(group string, most int32) int32 {
	l.t.Helper()
	var ext remoting.ExtWriter
	req := remoting.PopMessageRequest{ConsumerGroup: []byte(group), Topic: []byte("T"), MaxMsgNums: most, InvisibleTime: 60_000}
	remoting.EncodeHeader(&ext, &req)
	return l.ask(remoting.PopMessage, &ext, nil).Code
}

// The threshold includes messages already in flight, and disabling it applies at once.
func TestLiveConfig_PopThreshold(t *testing.T) {
	t.Parallel()
	l := opened(t)
	l.sendMany(4)
	require.Equal(t, l.popCode("G", 2), remoting.Success, "code")
	l.mustConfigure("enablePopMessageThreshold=true", "popInflightMessageThreshold=1")
	assert.NotEqual(t, l.popCode("G", 1), remoting.Success, "two are in flight, one may be, and yet there is another")
	l.mustConfigure("popInflightMessageThreshold=2")
	assert.Equal(t, l.popCode("G", 1), remoting.Success, "two are in flight, three may be: code")
	l.mustConfigure("enablePopMessageThreshold=false")
	assert.Equal(t, l.popCode("G", 1), remoting.Success, "any number may be: code")
}

// A redelivery uses the current value of enableRetryTopicV2.
func TestLiveConfig_RetryTopics(t *testing.T) {
	t.Parallel()
	l := opened(t)
	for _, step := range []struct{ v2, retry string }{{"false", "%RETRY%G_T"}, {"true", "%RETRY%G+T"}} {
		l.mustConfigure("enableRetryTopicV2=" + step.v2)
		l.send("T", 0, "v2="+step.v2, 0)
		require.Equal(t, l.popCode("G", 1), remoting.Success, "code")
		l.advance(time.Minute)
		if got := l.bodies(step.retry); len(got) != 1 || got[0] != "v2="+step.v2 {
			t.Errorf("%s holds %q", step.retry, got)
		}
		// In flight again, so that the next pop is of the topic.
		require.Equal(t, l.popCode("G", 1), remoting.Success, "code")
	}
}

// The default consume mode and server-side assignment change at once.
func TestLiveConfig_Assignment(t *testing.T) {
	t.Parallel()
	l := opened(t)
	l.send("T", 0, "creates the topic", 0)
	ask := func() string {
		body := `{"clientId":"c","consumerGroup":"G","messageModel":"CLUSTERING","strategyName":"AVG","topic":"T"}`
		return string(l.call(remoting.QueryAssignment, nil, []byte(body)).Body)
	}
	assert.Equal(t, ask(), "{}", "a group that is not online is assigned")
	l.mustConfigure("serverLoadBalancerEnable=false")
	assert.Contains(t, ask(), `"mode":"PULL"`, "not divided")
	l.mustConfigure("defaultMessageRequestMode=POP", "defaultPopShareQueueNum=1")
	assert.Contains(t, ask(), `"mode":"POP"`, "popping")
}
