package proxy

import (
	"regexp"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/testcert"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/proxy/clients"
	"github.com/wheelmq/wheelmq/test/suite"
)

// unauthorized matches how the clients report the status 40100. Python only says that it got no route.
var unauthorized = regexp.MustCompile(`(?i)\b40100\b|unauthorized|Exception: failed to fetch topic:`)

// TestCredentials connects over TLS with a wrong secret, an unknown user, no credentials and the right
// ones. Only the last may send and receive.
func TestCredentials(t *testing.T) {
	t.Parallel()
	ca := testcert.NewCA(t)
	cert := ca.Issue(t, peer.Loopback, "localhost")
	l := builtIn.start(t, map[string]string{
		"authenticationEnabled": "true", "authorizationEnabled": "true",
		"initAuthenticationUser": `{"username":"alice","password":"wonderland"}`,
		"tls.server.certPath":    cert.CertPath, "tls.server.keyPath": cert.KeyPath,
	})
	right := clients.Credentials{AccessKey: "alice", SecretKey: "wonderland"}
	l.certFile, l.admin = ca.CertPath, right
	l.quick = suite.Sized(newestGo, usual)
	l.eachClient(t, func(t *testing.T, client clients.Client) {
		s := newStage(t, l, l.program(t, client))
		s.setUp("NORMAL")
		for _, bad := range []clients.Credentials{
			{AccessKey: "alice", SecretKey: "wrong"}, {AccessKey: "bob", SecretKey: "wonderland"}, {},
		} {
			s.wantRefusal(clients.Producer, clients.Send, bad)
			s.wantRefusal(clients.Simple, clients.Receive, bad)
		}
		c := s.create(&clients.Command{Op: clients.Simple, Group: s.group, Credentials: right})
		s.send(s.create(&clients.Command{Op: clients.Producer, Credentials: right}), clients.Message{Body: "m"})
		s.ack(c, s.receiveAll(c, 1, time.Minute)["m"])
	})
}

// wantRefusal expects UNAUTHORIZED from a client's start or, as with Python, from its first use.
func (s *stage) wantRefusal(create, use string, credentials clients.Credentials) {
	s.Helper()
	c := &clients.Command{
		Op: create, Client: "refused", Topic: s.topic, Group: s.group, Filter: "*", Credentials: credentials,
		AwaitMillis: 1000, Max: 1, InvisibleMillis: 1000, Message: &clients.Message{Topic: s.topic, Body: "refused"},
	}
	_, err := s.try(c)
	if err == nil {
		c.Op = use
		_, err = s.try(c)
	}
	assert.True(s, err != nil && unauthorized.MatchString(err.Error()), "%s with %+v: %v, want UNAUTHORIZED", c.Op, credentials, err)
}
