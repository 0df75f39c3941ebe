package node_test

import (
	"strings"
	"sync"
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/await"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// drainTogether orders both groups to drain at once, several times, and wants a refusal each time.
func drainTogether(t *testing.T, a, b *group) {
	t.Helper()
	for range 10 {
		replies := make([]*remoting.Command, 2)
		var asking sync.WaitGroup
		for i, g := range []*group{a, b} {
			conn := g.dial("root")
			asking.Go(func() {
				ctx, cancel := await.Context()
				defer cancel()
				var err error
				replies[i], err = conn.Exchange(ctx, remoting.DrainBroker, nil, []byte("{}"))
				assert.NoError(t, err)
			})
		}
		asking.Wait()
		if t.Failed() {
			return
		}
		if replies[0].Code == remoting.Success && replies[1].Code == remoting.Success {
			t.Fatal("both drains were accepted")
		}
		for i, g := range []*group{a, b} {
			if strings.Contains(replies[i].Remark, "create it there") {
				t.Errorf("the refusal: %s", replies[i].Remark)
			}
			if s := g.drainStatus(); (s.State == remoting.DrainServing) == (replies[i].Code == remoting.Success) || s.Deciding {
				t.Errorf("%s has answered %d %s, and is %+v", g.name, replies[i].Code, replies[i].Remark, s)
			}
			g.drain(`{"cancel":true}`)
			g.awaitListed("T", 6)
			g.awaitListed(message.TopicTimer, 6)
		}
	}
}

func TestDrain_OfTheLastTwoGroupsAtOnceLeavesOne(t *testing.T) {
	l := startGroups(t, 2)
	drainTogether(t, l.all[0], l.all[1])
}

func TestDrain_OfATopicsLastTwoGroupsAtOnceLeavesOne(t *testing.T) {
	l := startGroups(t, 2)
	l.start("broker-c").awaitListed(message.TopicTimer, 6)
	drainTogether(t, l.all[0], l.all[1])
}
