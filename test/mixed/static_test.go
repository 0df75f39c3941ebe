package mixed

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// moveStaticTopic moves a logical queue from WheelMQ to RocketMQ and back, so that each forwards to the other.
func (c cluster) moveStaticTopic(t *testing.T, admin *peer.Admin) {
	const topic, group, queue = "MX_Static", "MX_StaticGroup", 1
	run := func(format string, args ...any) string {
		return mqadmin(t, admin, c.ours.NameServerAddr, strings.Fields(fmt.Sprintf(format+" -t "+topic, args...))...)
	}
	conns := map[string]*wire.Conn{nameOfOurs: wire.Dial(t, c.ours.BrokerAddr), nameOfReal: wire.Dial(t, c.real.BrokerAddr)}
	var offsets []int64
	for i, name := range []string{nameOfOurs, nameOfReal, nameOfOurs} {
		if i == 0 {
			run("updateStaticTopic -qn 2 -b %s", name)
		} else {
			run("remappingStaticTopic -b %s", name)
		}
		leader, pull := conns[name], wire.Pull{Group: group, Topic: topic, QueueID: queue}
		sent := leader.MustSend(t, wire.Send{Topic: topic, QueueID: queue, Body: fmt.Append(nil, "generation ", i)})
		offsets = append(offsets, sent.QueueOffset)
		leader.Settle(t, topic, queue, sent.QueueOffset+1)
		suite.Eventually(t, limit, name+" reaches the first segment", func() bool { return leader.MustPull(t, pull).Code == wire.Success })
		assert.Equal(t, len(leader.PullAll(t, pull)), i+1, "%s serves this many messages", name)
		if i > 0 {
			got := leader.QueryOffset(t, group, topic, queue, nil).Int64(t, "offset")
			assert.Equal(t, got, offsets[i-1]+1, "%s returns the group's offset", name)
		}
		leader.Commit(t, group, topic, queue, sent.QueueOffset+1)
	}
	assert.EqualSlices(t, offsets, []int64{0, 10_000, 20_000}, "logical offsets")
	// The Java client finds the leader in the route and shows logical offsets.
	out := run("consumeMessage -c 100000")
	for i, offset := range offsets {
		if !regexp.MustCompile(fmt.Sprintf(`queueOffset=%d,.*BODY: generation %d`, offset, i)).MatchString(out) {
			t.Errorf("consumeMessage lacks generation %d at offset %d:\n%s", i, offset, out)
		}
	}
}
