package pace

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/test/peer"
)

func TestClients_KeepToALimitAndToPauses(t *testing.T) {
	peer.RequireJava(t)
	// Java's pop consumer drops a message whose pop time is a minute behind its own clock, and the virtual clock stands.
	tomorrow := time.Now().Add(24 * time.Hour).Format(time.RFC3339)
	l := newLab(t, peer.StartVirtualAt(t, peer.HomeDir(t), nil, tomorrow))
	l.takeOneMemberOut()
	l.limitAfterAPause()
}

func (l *lab) takeOneMemberOut() {
	paused := make(map[string]string)
	for _, group := range limited {
		var g struct{ Members []struct{ ClientID string } }
		l.must(json.Unmarshal([]byte(l.command("groups", group, "--json")), &g))
		paused[group] = g.Members[0].ClientID
		l.command("groups", "pause", group, "--member", paused[group])
	}
	sent := l.sendToAll("alone", 10)
	for _, group := range limited {
		l.await("the other member of "+group, func() bool {
			messages, _ := l.seen(group, "alone")
			return messages == sent
		})
		_, members := l.seen(group, "alone")
		assert.Equal(l, len(members), 1, "the paused member of %s has received messages", group)
		l.command("groups", "resume", group, "--member", paused[group])
	}
	l.awaitMembers()
}

func (l *lab) limitAfterAPause() {
	const perSecond, seconds = 200, 4
	const burst = perSecond*8/100 + 1
	before := make(map[string]int)
	for _, group := range limited {
		before[group] = l.total(group)
		l.command("groups", "create", group, "--set", fmt.Sprint("max.receive.tps=", perSecond))
		l.command("groups", "pause", group, "--until", "+10s")
	}
	sent := l.sendToAll("peak", 2*perSecond*seconds/queues)
	l.await("the group without a limit", func() bool { return len(l.receipts(free, "peak")) >= sent })
	for _, group := range limited {
		l.await("a held poll of "+group, func() bool { return l.heldPolls(group) > 0 })
		assert.AtMost(l, len(l.receipts(group, "peak")), 0, "%s is paused and has received this many messages", group)
	}
	l.http(http.MethodPost, "/test/clock/advance?duration=10s")
	for second := 1; second <= seconds; second++ {
		l.http(http.MethodPost, "/test/clock/advance?duration=1s")
		for _, group := range limited {
			// Probes that the last rebalance has repeated take their turns too, and a client may drop some of them.
			least := before[group] + second*perSecond - perSecond/2
			l.await(fmt.Sprint("second ", second, " of ", group), func() bool { return l.total(group) >= least })
		}
		for _, group := range limited {
			n := len(l.receipts(group, "peak"))
			assert.AtMost(l, n, second*perSecond+burst, "%s has this many messages after %d s", group, second)
		}
	}
	for _, group := range limited {
		l.command("groups", "create", group, "--unset", "max.receive.tps")
		l.await("the rest for "+group, func() bool {
			messages, _ := l.seen(group, "peak")
			return messages == sent
		})
	}
}
