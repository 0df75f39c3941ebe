package client_test

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/assert"
)

// countedConn counts how often the registry looks at any connection.
type countedConn struct {
	*conn
	looks *int
}

func (c countedConn) ID() uint64 {
	*c.looks++
	return c.id
}

func TestConnClosed_LooksOnlyAtItsOwnGroups(t *testing.T) {
	t.Parallel()
	const clients = 500
	r, looks := open(t, clock.NewVirtual(0)), 0
	var conns []countedConn
	for i := range clients {
		name := strconv.Itoa(i)
		conns = append(conns, countedConn{&conn{id: uint64(i + 1)}, &looks})
		r.Heartbeat(conns[i], &client.Beat{ClientID: name, Producers: []string{"all"}, Consumers: []client.Consumer{{Group: name}}})
	}
	looks = 0
	for _, c := range conns {
		r.ConnClosed(c)
	}
	if looks > 20*clients || len(r.Groups(""))+len(r.AllProducers()) > 0 {
		t.Errorf("%d looks at connections left %v and %v", looks, r.Groups(""), r.AllProducers())
	}
}

func TestGroups_FollowTheSubscriptionsOfAllMembers(t *testing.T) {
	t.Parallel()
	r := open(t, clock.NewVirtual(0))
	subscribe := func(c *conn, topic string) {
		subscriptions := []*client.Subscription{{Topic: topic, Expression: "*"}}
		r.Heartbeat(c, &client.Beat{ClientID: topic, Consumers: []client.Consumer{{Group: "g", Subscriptions: subscriptions}}})
	}
	expect := func(want string) {
		t.Helper()
		assert.Equal(t, fmt.Sprint(r.Groups("A"), r.Groups("B"), r.Groups("C")), want)
	}
	one, other := &conn{id: 1}, &conn{id: 2}
	subscribe(one, "A")
	subscribe(other, "B")
	expect("[g] [g] []")
	subscribe(one, "C")
	expect("[] [g] [g]")
	r.ConnClosed(other)
	expect("[] [] [g]")
	r.Unregister(one, "C", "", "g")
	expect("[] [] []")
}
