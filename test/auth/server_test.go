package auth

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

const (
	superUser, superSecret = "rocketmq", "12345678"
	secret                 = "everybodys" // of the users that addUser creates
)

var patience = await.Patience

// parallel lets tests overlap, unless each of them starts RocketMQ's JVMs.
func parallel(t *testing.T) {
	if peer.TargetKind() == peer.Ours {
		t.Parallel()
	}
}

// protected returns the broker.conf of RocketMQ's guide, with further keys.
func protected(more map[string]string) map[string]string {
	const classes = "org.apache.rocketmq.auth."
	conf := map[string]string{
		"authenticationEnabled": "true", "authorizationEnabled": "true",
		"authenticationMetadataProvider":       classes + "authentication.provider.LocalAuthenticationMetadataProvider",
		"authorizationMetadataProvider":        classes + "authorization.provider.LocalAuthorizationMetadataProvider",
		"initAuthenticationUser":               fmt.Sprintf(`{"username":%q,"password":%q}`, superUser, superSecret),
		"innerClientAuthenticationCredentials": `{"accessKey":"inner","secretKey":"innersecret"}`,
	}
	maps.Copy(conf, more)
	return conf
}

// A server is a protected target with a connection of its super user, which the broker closes after two idle minutes.
type server struct {
	*peer.Target
	t    *testing.T
	root *wire.Conn
}

func manage(t *testing.T, target *peer.Target) server {
	return server{target, t, wire.Dial(t, target.BrokerAddr).SignAs(superUser, superSecret)}
}

func (s server) must(code int, user, body string) string {
	s.t.Helper()
	return string(s.root.MustCall(s.t, code, map[string]string{"username": user, "subject": "User:" + user}, []byte(body)).Body)
}

// addUser creates a user with grants such as Topic:T=Sub,Get.
func (s server) addUser(name string, grants ...string) {
	s.t.Helper()
	s.must(3001, name, `{"password":"`+secret+`"}`)
	var entries []string
	for _, grant := range grants {
		resource, actions, _ := strings.Cut(grant, "=")
		entries = append(entries, fmt.Sprintf(`{"resource":%q,"actions":["%s"],"decision":"Allow"}`,
			resource, strings.ReplaceAll(actions, ",", `","`)))
	}
	if entries != nil {
		s.must(3006, name, fmt.Sprintf(`{"subject":"User:%s","policies":[{"entries":[%s]}]}`, name, strings.Join(entries, ",")))
	}
}

func (s server) addTopic(name string) {
	s.t.Helper()
	s.root.MustCreateTopic(s.t, name, 1)
	wire.Dial(s.t, s.NameServerAddr).AwaitRoute(s.t, name)
}
