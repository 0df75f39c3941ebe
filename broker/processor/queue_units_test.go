package processor_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestQueueUnits(t *testing.T) {
	l := parallelLab(t)
	var units []string
	for range 100 {
		at := l.put("T", 0, "a", "x")
		units = append(units, fmt.Sprintf(`{"eval":false,"physicOffset":%d,"physicSize":%d,"tagsCode":%d}`, at.CommitLogOffset, at.Size, message.TagsHash([]byte("a"))))
	}
	fields := ext{"topic": "T", "queueId": "0", "index": "3", "count": "90"}
	want := `{"maxQueueIndex":100,"minQueueIndex":0,"queueData":[` + strings.Join(units[3:93], ",") + `]}`
	assert.Equal(t, string(l.admin(remoting.QueryConsumeQueue, fields).Body), want)
	fields["consumerGroup"] = "g"
	got := string(l.admin(remoting.QueryConsumeQueue, fields).Body)
	assert.True(t, strings.HasPrefix(got, `{"filterData":"g@T is not online!","maxQueueIndex"`), "offline: %.100s", got)
	l.join(client.Clustering, "T", "a", 7)
	got = string(l.admin(remoting.QueryConsumeQueue, fields).Body)
	assert.True(t, strings.HasPrefix(got, `{"filterData":"null",`), "online: %.100s", got)
	assert.Contains(t, got, `"subscriptionData":{`, "online")
	fields["index"], fields["count"] = "99", "2147483647"
	assert.Equal(t, strings.Count(string(l.admin(remoting.QueryConsumeQueue, fields).Body), "physicOffset"), 1, "the last one")
	for _, index := range []string{"100", "-1"} {
		fields["index"] = index
		reply := l.admin(remoting.QueryConsumeQueue, fields)
		wantReply(t, reply, remoting.Success, "Index "+index+" of 0@T is not exist!")
		assert.Len(t, reply.Body, 0, "index %s", index)
	}
	fields["queueId"] = "7"
	wantReply(t, request(t, l.routes, &conn{}, remoting.QueryConsumeQueue, fields, ""), remoting.SystemError, "7@T is not exist!")
}
