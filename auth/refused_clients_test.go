package auth_test

import (
	"fmt"
	"strings"
	"testing"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/auth/grpcauth"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting/signature"
)

func consume(g *auth.Guard, user, password, group string) {
	caller := g.Identify(auth.Claim{AccessKey: []byte(user), From: rig.Host.Addr()}, func(key *signature.Key) bool { return key.Is(password) })
	if err := caller.Require(auth.OnTopic([]byte("T"), auth.Sub)); caller.Notes(err) {
		caller.Note([]byte(group), []byte("T"), false, err)
	}
}

func TestRefusedClients_InsistAndAreLetIn(t *testing.T) {
	r := rig.New(t)
	g := guard(r)
	for attempt := range 3 {
		r.Clock.Set(r.Clock.NowMillis() + 30_000)
		for range 5 {
			consume(g, "swapped-secret", "ann", "G")
		}
		assert.Equal(t, g.RefusedClients()[0].Insists(), attempt == 2)
	}
	assert.False(t, strings.Contains(fmt.Sprint(g.RefusedClients()[0].Finding()), "swapped"))
	consume(g, "ann", "p", "other")
	assert.Len(t, g.RefusedClients(), 1)
	consume(g, "ann", "p", "G")
	assert.Len(t, g.RefusedClients(), 0)
}

func TestRefusedClients_AreBoundedAndForgotten(t *testing.T) {
	r := rig.New(t)
	g := guard(r)
	consume(g, "bob", "p", "G")
	for i := range 1000 {
		consume(g, "", "", fmt.Sprint("g", i))
	}
	assert.Len(t, g.RefusedClients(), 257)
	assert.Contains(t, g.RefusedClients()[0].Finding().Evidence, "user bob lacks Sub on Topic:T")
	assert.False(t, strings.Contains(fmt.Sprint(g.RefusedClients()[0].Finding().Anonymous()), "bob"))
	r.Clock.Set(r.Clock.NowMillis() + 90_000)
	consume(g, "", "", "no\nname")
	assert.Len(t, g.RefusedClients(), 0)
}

func TestRefusedClients_OfGRPC(t *testing.T) {
	c := grpcauth.Checker{Guard: guard(rig.New(t))}
	assert.Error(t, c.Check(t.Context(), &v2.QueryRouteRequest{Topic: &v2.Resource{Name: "T"}}))
	assert.Error(t, c.Check(t.Context(), &v2.ReceiveMessageRequest{Group: &v2.Resource{Name: "G"}}))
	assert.Error(t, c.Check(t.Context(), new(v2.TelemetryCommand)))
	list := c.Guard.RefusedClients()
	require.Equal(t, len(list), 2)
	assert.Equal(t, list[0].Finding().Group+list[1].Finding().Topic, "GT")
}
