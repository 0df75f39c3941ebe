package auth

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/goclient"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// runAs runs a command line of wheelmq, and checks its exit code and a part of its output.
func (s server) runAs(user, password string, code int, want, line string) {
	s.t.Helper()
	bin := require.Value(peer.Binary())(s.t)
	cmd := exec.CommandContext(s.t.Context(), bin, append(strings.Fields(line), "--timeout", await.Request.String(), "-n", s.NameServerAddr)...)
	cmd.Env = append(os.Environ(), "WHEELMQ_ACCESS_KEY="+user, "WHEELMQ_SECRET_KEY="+password, "WHEELMQ_NEW_PASSWORD="+secret)
	out, err := cmd.CombinedOutput()
	assert.Equal(s.t, cmd.ProcessState.ExitCode(), code, "%s: %v\n%s", line, err, out)
	assert.Contains(s.t, strings.Join(strings.Fields(string(out)), " "), want, line)
}

func (s server) run(code int, want, line string) {
	s.t.Helper()
	s.runAs(superUser, superSecret, code, want, line)
}

// The commands manage either server, and acl check says what the server then does.
func TestCommands(t *testing.T) {
	parallel(t)
	const refused, notFound = 5, 3
	s := manage(t, peer.StartTarget(t, protected(nil)))
	s.addTopic("T")
	sends := func(reason string) {
		t.Helper()
		code := refused
		if strings.HasPrefix(reason, "allowed") {
			code = 0
		}
		s.run(code, reason, "acl check shop Pub Topic:T --from "+peer.Loopback)
		s.runAs("shop", secret, code, "", "send T x")
	}
	s.run(0, "rule: Allow Pub on Topic:T", "users create shop --producer T")
	s.run(refused, "exists", "users create shop")
	sends("allowed: the rule Allow Pub on Topic:T")
	s.run(0, "", "acl grant shop Get Topic:T")
	s.run(0, "shop Allow Pub,Get Topic:T -", "acl")
	s.run(0, "", "acl revoke shop --producer T")
	s.run(notFound, "no such rule", "acl revoke shop --producer T")
	sends("refused: no rule matches")
	s.run(0, "", "acl revoke shop Get Topic:T")
	s.run(0, "", "acl grant shop All Topic:*")
	sends("allowed: the rule Allow All on Topic:*")
	s.run(0, "", "acl grant shop Pub Topic:T* --deny --from 192.0.2.0/24")
	sends("allowed: the rule Allow All on Topic:*")
	s.run(0, "", "acl grant shop Pub Topic:T* --deny --from 127.0.0.0/8")
	sends("refused: the rule Deny Pub on Topic:T* from 127.0.0.0/8")
	s.run(0, "", "acl grant shop --producer T")
	s.run(0, "", "users disable shop")
	sends("refused: the user is disabled")
	s.run(0, "", "users enable shop")
	sends("allowed: the rule Allow Pub on Topic:T")
	s.run(0, "", "acl delete shop --yes")
	sends("refused: no rule matches")
	s.run(0, "password: ", "users password shop --generate")
	s.runAs("shop", secret, refused, "check signature failed", "send T x")
	s.run(0, "shop normal enabled 0", "users")
	s.run(0, "shop was deleted", "users delete shop --yes")
	s.run(notFound, "no user", "users shop")
	s.run(0, "", "users create boss --super")
	s.runAs("boss", secret, 0, "allowed: a super user", "acl check boss Update Cluster")
}

func TestRoles(t *testing.T) {
	parallel(t)
	goclient.Quiet()
	confs := map[string]map[string]string{"default": {}}
	if peer.TargetKind() == peer.Ours {
		confs["strict"] = map[string]string{"profile": "5.5.0"}
	}
	for name, conf := range confs {
		t.Run(name, func(t *testing.T) {
			parallel(t)
			conf["messageDelayLevel"] = "1s 1s 1s 1s"
			s := manage(t, peer.StartTarget(t, protected(conf)))
			for _, topic := range []string{"T", "%RETRY%G", "P"} {
				s.addTopic(topic)
			}
			s.run(0, "", "users create shop --producer T,P")
			s.run(0, "", "users create billing --consumer T,P --group G,GP")
			s.run(0, "", "users create watcher --monitor")
			s.retryInGo()
			s.popAgain()
			s.runAs("watcher", secret, 0, "G", "lag")
			s.runAs("watcher", secret, 0, "G", "topics T")
			s.runAs("watcher", secret, 0, "billing", "users")
			s.runAs("watcher", secret, 5, "", "send T x")
			s.runAs("watcher", secret, 5, "", "acl grant watcher --producer T")
			s.runAs("billing", secret, 5, "", "send T x")
			if name == "default" {
				s.run(0, "", "users create java --producer T,J --consumer T,J --group G,GJ")
				java := attempt{credentials: credentials{"role", "java", secret, served, ""}, nameServer: s.NameServerAddr}
				t.Run("java", func(t *testing.T) { playJava(t, s.Target, []attempt{java}, "J") })
			}
		})
	}
}

func (s server) retryInGo() {
	shop := primitive.Credentials{AccessKey: "shop", SecretKey: secret}
	p := goclient.Producer(s.t, s.NameServerAddr, producer.WithCredentials(shop))
	require.Value(p.SendSync(s.t.Context(), primitive.NewMessage("T", []byte("x"))))(s.t)
	var retried atomic.Bool
	goclient.Consumer(s.t, s.NameServerAddr, "G", "T", func(m *primitive.MessageExt) consumer.ConsumeResult {
		if m.ReconsumeTimes == 0 {
			return consumer.ConsumeRetryLater
		}
		retried.Store(true)
		return consumer.ConsumeSuccess
	}, consumer.WithCredentials(primitive.Credentials{AccessKey: "billing", SecretKey: secret}))
	suite.Eventually(s.t, patience, "a retry", retried.Load)
	assert.Equal(s.t, regexp.MustCompile(`request rejected.*user=(shop|billing).*`).FindString(s.Log()), "", "a role lacks a permission")
}

// popAgain acknowledges in both kinds of retry topics, as a client does with a message that it has popped again.
func (s server) popAgain() {
	c := wire.Dial(s.t, s.BrokerAddr).SignAs("billing", secret)
	for topic, permitted := range map[string]bool{"%RETRY%GP_P": true, "%RETRY%GP+P": true, "%RETRY%GP_other": false} {
		fields := map[string]string{"consumerGroup": "GP", "topic": topic, "queueId": "0", "offset": "0", "extraInfo": "0 0 0 0 1 broker-a 0 0"}
		answer := c.Call(s.t, 200051, fields, nil)
		assert.Equal(s.t, answer.Code != 16, permitted, "an acknowledgement in %s: %v", topic, answer)
	}
}

func TestCommands_ReachSlaves(t *testing.T) {
	if peer.TargetKind() == peer.Ours {
		t.Skip("only RocketMQ's slaves keep users of their own")
	}
	s := manage(t, peer.StartTarget(t, protected(nil)))
	slave := peer.StartTarget(t, protected(map[string]string{
		"brokerId": "1", "brokerRole": "SLAVE", "namesrvAddr": s.NameServerAddr,
	}))
	names := wire.Dial(t, s.NameServerAddr)
	suite.Eventually(t, patience, "the slave's registration", func() bool {
		return strings.Contains(string(names.Call(t, 106, nil, nil).Body), slave.BrokerAddr)
	})
	answers := func(code int) func() bool {
		c := wire.Dial(t, slave.BrokerAddr).SignAs("watcher", secret)
		return func() bool { return c.Call(t, 3005, nil, nil).Code == code }
	}
	s.run(0, "", "users create watcher --monitor")
	suite.Eventually(t, patience, "the user on the slave", answers(0))
	s.run(0, "", "users disable watcher")
	suite.Eventually(t, patience, "the slave's refusal", answers(16))
}
