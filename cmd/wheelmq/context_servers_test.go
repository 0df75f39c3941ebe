package main

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestSeenFromHere_TakesNoRemoteLoopbackAddressForThisMachine(t *testing.T) {
	for _, c := range []struct{ addr, server, want string }{
		{"127.0.0.1:9877", "mq1:9876", "mq1:9877"},
		{"localhost:9877", "mq1:9876", "mq1:9877"},
		{":9877", "127.0.0.2:9876", "127.0.0.2:9877"},
		{"127.0.0.3:9877", "127.0.0.1:9876", "127.0.0.3:9877"},
		{"mq2:9877", "mq1:9876", "mq2:9877"},
	} {
		assert.Equal(t, seenFromHere(c.addr, c.server), c.want, c)
	}
}

func TestOwnServers_AreThoseOfThisMachineOrElseAll(t *testing.T) {
	remote := []string{"203.0.113.1:9876", "203.0.113.2:9876"} // only compared, never dialed
	assert.DeepEqual(t, ownServers(t.Context(), append(remote, "127.0.0.2:9876")), []string{"127.0.0.2:9876"})
	assert.DeepEqual(t, ownServers(t.Context(), remote), remote)
}

func TestContext_OfAnotherClusterLeavesAPlainControllerAlone(t *testing.T) {
	addr := "127.0.0.1:" + freePort(t)
	s := startServer(t, "serve", "--free-ports", "--bind=127.0.0.1", "--store="+t.TempDir(), "enableControllerInNamesrv=true",
		"controllerDLegerPeers=n0-"+addr)
	for _, file := range []string{
		`{"current":"prod","contexts":{"prod":{"server":"127.0.0.1:` + freePort(t) + `","tls-insecure":"true"}}}`,
		`{"current":"deleted"}`, `not JSON`,
	} {
		t.Setenv(contextsFileEnv, savedAs(t, file))
		expect(t, 1, "the controller has no broker groups", "controller export -a "+addr)
		expect(t, 0, "up", "healthcheck --path /live --http "+s.ready.HTTP)
	}
}

func TestContext_SaysThatItOverridesTheUserOfTheEnvironment(t *testing.T) {
	at := "127.0.0.1:" + freePort(t)
	t.Setenv(contextsFileEnv, savedAs(t, `{"current":"prod","contexts":{"open":{"server":"`+at+`"},
		"prod":{"server":"`+at+`","access-key":"ops","secret-key":"hush"}}}`))
	t.Setenv(secretKeyEnv, "hush-shop")
	for _, c := range []struct {
		user, line string
		warns      bool
	}{
		{"shop", "doctor refunds", true}, {"shop", "topics create refunds", true}, {"shop", "config print --running", true},
		{"ops", "doctor refunds", false}, {"", "doctor refunds", false},
		{"shop", "doctor refunds --access-key audit", false}, {"shop", "doctor refunds --context open", false},
		{"shop", "doctor refunds -s " + at, false},
	} {
		t.Setenv(accessKeyEnv, c.user)
		var out, said strings.Builder
		run(strings.Fields(c.line), &out, &said)
		assert.Equal(t, strings.Contains(said.String(), "is ignored"), c.warns, "%+v: %s", c, &said)
		assert.Equal(t, strings.Contains(said.String(), "user: ops (context prod)"), c.warns, "%+v: %s", c, &said)
	}
}
