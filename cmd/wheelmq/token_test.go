package main

import (
	"path/filepath"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

func TestAdminToken_GuardsTheBrokersPort(t *testing.T) {
	l, a := newLabOfOne(t, "--admin-token=secret")
	l.join("broker-b")
	l.topic("orders")
	l.expect(0, "", "send orders hello --in 1h")

	const refusal = "the admin token is missing or wrong"
	backup := "backup " + filepath.Join(t.TempDir(), "copy")
	for _, line := range []string{"timers count", "timers cancel --topic orders --yes", "jobs", "scrub", backup} {
		l.expect(exitRefused, refusal, line)
		l.expect(exitRefused, refusal, line+" --token guess")
	}
	conn := must(client.Dialer{}.Dial(t.Context(), a.ready.Broker))(t)
	defer conn.Close()
	reply, err := conn.Exchange(t.Context(), remoting.ReadBackup, nil, []byte(`{"input":{}}`))
	require.NoError(t, err, reply)
	assert.Contains(t, reply.Remark, refusal)

	l.expect(0, "1 in all", "timers count --token secret")
	l.expect(0, "broker-b", backup+" --token secret")
	l.expect(0, "", "scrub --token secret")
	for _, s := range []*server{a, l.nameServer} {
		expect(t, 0, "1 in all", "timers count --token secret --http "+s.ready.HTTP)
	}
	l.settings = []string{"--admin-token=another"}
	l.join("broker-c")
	l.expect(exitDown, refusal, "timers count --token secret")
}

func TestAdminToken_IsNotDemandedOfUsers(t *testing.T) {
	t.Parallel()
	s := startServer(t, "serve", "--free-ports", "--bind", "127.0.0.1", "--memory", "--admin-token=secret",
		"authenticationEnabled=true", "authorizationEnabled=true", `initAuthenticationUser={"username":"root","password":"root-secret"}`)
	expect(t, 0, "0 in all", "timers count --access-key root --secret-key root-secret -n "+s.ready.NameServer)
}
