package processor_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/processor"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestProfile_RestoresRocketMQsResponsesToReads(t *testing.T) {
	t.Parallel()
	for profile, want := range map[string]struct {
		next        string
		banned, ack int32
	}{
		"":      {"2", remoting.NoPermission, remoting.Success},
		"5.5.0": {"1", remoting.SubscriptionNotExist, remoting.MessageIllegal},
	} {
		t.Run("profile="+profile, func(t *testing.T) {
			differences := require.Value(difference.NewSet(profile))(t)
			l := newPopLab(t, func(o *processor.PopOptions) { o.Differences = differences })
			l.serve(func(o *processor.PullOptions) { o.Differences = differences })
			for _, tag := range []string{"A", "B", "A"} {
				l.put("T", 1, tag, "m")
			}
			full := l.pull(&conn{}, 0, ext{"queueId": "1", "subscription": "A", "maxMsgNums": "1"})
			assert.Equal(t, field(full, "nextBeginOffset"), want.next)

			l.groups["forbidden"] = group("forbidden")
			assert.Equal(t, l.pull(&conn{}, 0, ext{"consumerGroup": "forbidden", "sysFlag": "0", "subVersion": "1"}).Code, want.banned)

			handle := "0 " + field(l.pop(nil), "popTime") + " 60000 0 0 broker-a 1 0"
			l.topics["T"] = plain("T", 1)
			assert.Equal(t, l.request(&conn{}, remoting.AckMessage, ext{"queueId": "1", "offset": "0", "extraInfo": handle}).Code, want.ack)
		})
	}
}
