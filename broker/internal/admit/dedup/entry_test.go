package dedup

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/model/spread"
	"github.com/wheelmq/wheelmq/internal/model/ttl"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
)

func FuzzEntry(f *testing.F) {
	for host, id := range map[string]string{"10.0.0.1:10911": "7F0A", "10.0.0.1:1": "7f0a", "10.0.0.1:2": "7F0", "[2001:db8::1]:1": "id"} {
		e := entry{kindMessage, 1 << 40, 2, 3, 4, Answer{netip.MustParseAddrPort(host), 5, 6, 7, []byte(id), 8, []byte("g"), false}}
		var got entry
		assert.NoError(f, got.parse(e.append(nil)))
		assert.DeepEqual(f, got, e)
		for cut := range len(e.append(nil)) - len(id) {
			assert.Error(f, got.parse(e.append(nil)[:cut]), cut)
		}
		assert.False(f, expired(e.append(nil), 1<<40+1))
		assert.True(f, expired(e.append(nil), 1<<40+2))
		f.Add(e.append(nil))
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		var e, again entry
		if e.parse(value) != nil {
			return
		}
		assert.NoError(t, again.parse(e.append(nil)))
		assert.EqualSlices(t, again.append(nil), e.append(nil))
	})
}

// Stores and other groups hold digests.
func TestDigests_NeverChange(t *testing.T) {
	r := &Request{topic: &topicState{name: "T"}}
	retry := &Message{Record: &message.Record{Body: []byte("b")}, Sent: []byte("TAGS\x01A\x02"), RetryID: []byte("id")}
	assert.Equal(t, fmt.Sprintf("%x", r.digestOfKey(&Message{Record: new(message.Record), Key: []byte("k")})), "1fcf2e35ec0ed5c063190cc5c14cbd2f")
	assert.Equal(t, fmt.Sprintf("%x", r.digestOfRetry(retry, 1)), "962b390cb2b98d59ad5c1c843c359570")
}

func TestOrdered_ByEachPropertyThatNeedsItsQueue(t *testing.T) {
	for name, ordered := range map[string]bool{"__SHARDINGKEY": true, lightname.PropertyLite: true, "TIMER_DEL_UNIQKEY": true, "KEYS": false} {
		assert.Equal(t, Ordered(new(topic.Config), rig.Props(name+"=a")), ordered, name)
	}
}

func TestProperties_ThatMakeAnotherMessage(t *testing.T) {
	for _, name := range []string{
		"TAGS", "KEYS", "CLUSTER", "ORIGIN_MESSAGE_ID", "DELAY", "TIMER_DELAY_SEC", "TIMER_DELAY_MS", "TIMER_DELIVER_MS", "__STARTDELIVERTIME",
		"TIMER_DEL_UNIQKEY", "WMQ_TIMER_KEY", "__SHARDINGKEY", "REPLY_TO_CLIENT", "CORRELATION_ID", "WMQ_REPEAT", spread.Property, ttl.Property,
		message.PropertyDedupMark, message.PropertyLane, message.PropertyPriority, lightname.PropertyLite, lightname.PropertyNames,
	} {
		assert.True(t, tellsApart([]byte(name), nil), name)
	}
	assert.False(t, tellsApart([]byte("DELAY"), rig.Props("TIMER_DELIVER_MS=3")), "a level that a proxy has derived")
	assert.True(t, tellsApart([]byte("DELAY"), rig.Props("TIMER_DELAY_SEC=3")))
	assert.True(t, isCancel(rig.Props("TIMER_DEL_UNIQKEY=u")))
	assert.True(t, Exempt(message.TopicTrace))
	assert.EqualSlices(t, appendNamed(nil, rig.Props("WMQ_DEDUP_NAME=old A=b WMQ_DEDUP_KEY=k"), []byte("k")), rig.Props("A=b WMQ_DEDUP_NAME=k"))
}
