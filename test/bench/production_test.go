package bench

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"hash"
	"maps"
	"net/netip"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testcert"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// The load runs as benchUser, because the requests of a super user would skip the ACLs.
const superUser, benchUser, benchSecret = "root", "application", "only-a-benchmark"

var clientTLS = &tls.Config{InsecureSkipVerify: true}

// tlsSettings gives either kind of server the same type of certificate.
func tlsSettings(t *testing.T) map[string]string {
	own := testcert.NewCA(t).Issue(t, peer.Loopback)
	return map[string]string{"tls.test.mode.enable": "false", "tls.server.certPath": own.CertPath, "tls.server.keyPath": own.KeyPath}
}

// startProduction starts a master with a synchronous replica, TLS for its clients, and ACLs.
func startProduction(t *testing.T, kind string) *contender {
	const classes = "org.apache.rocketmq.auth."
	conf := tlsSettings(t)
	maps.Copy(conf, map[string]string{
		"brokerRole": "SYNC_MASTER", "brokerIP2": peer.Loopback, "totalReplicas": "2", "inSyncReplicas": "2", "minInSyncReplicas": "2",
		"authenticationEnabled": "true", "authorizationEnabled": "true",
		"authenticationMetadataProvider":       classes + "authentication.provider.LocalAuthenticationMetadataProvider",
		"authorizationMetadataProvider":        classes + "authorization.provider.LocalAuthorizationMetadataProvider",
		"initAuthenticationUser":               fmt.Sprintf(`{"username":%q,"password":%q}`, superUser, benchSecret),
		"innerClientAuthenticationCredentials": fmt.Sprintf(`{"accessKey":"inner","secretKey":%q}`, benchSecret),
	})
	c := contenderOf(peer.StartForBenchmark(t, kind, conf))
	maps.Copy(conf, map[string]string{"brokerRole": "SLAVE", "brokerId": "1"})
	if kind == peer.Real {
		conf["namesrvAddr"] = c.nameServer // its slave does not connect with haMasterAddress alone
	} else {
		conf["haMasterAddress"] = c.haAddress()
	}
	slave := peer.StartForBenchmark(t, kind, conf)
	t.Cleanup(slave.Kill)
	c.slave, c.secured = subjectOf(slave), true
	c.pids = append(c.pids, c.slave.pids...)
	c.awaitReplica(t)

	admin, user := c.admin(t), wire.Fields("username=%s subject=User:%[1]s", benchUser)
	admin.MustCall(t, int(remoting.AuthCreateUser), user, fmt.Appendf(nil, `{"password":%q}`, benchSecret))
	admin.MustCall(t, int(remoting.AuthCreateACL), user, fmt.Appendf(nil, `{"subject":"User:%s","policies":[{"entries":[`+
		`{"resource":"Topic:%s*","actions":["Pub","Sub"],"decision":"Allow"},`+
		`{"resource":"Group:%[2]s*","actions":["Sub"],"decision":"Allow"}]}]}`, benchUser, steadyPrefix))
	require.False(t, acknowledges(t, wire.Dial(t, c.broker).SignAs(benchUser, benchSecret)), "%s ignores the ACL", kind)
	return c
}

func (s subject) haAddress() string {
	return peer.Address(int(netip.MustParseAddrPort(s.broker).Port()) + 1)
}

// awaitReplica waits until the slave is connected, and checks that no send is acknowledged without it.
func (c *contender) awaitReplica(t *testing.T) {
	if c.slave.pids == nil {
		return
	}
	time.Sleep(time.Second) // after a freeze, either side may first drop the connection as expired
	admin := c.admin(t)
	defer admin.Close()
	replicates := func() bool { return acknowledges(t, admin) }
	await.Until(t, "a replicated send", replicates)
	require.NoError(t, peer.Freeze(c.slave.pids[0]))
	alone := replicates()
	c.slave.signal(t, syscall.SIGCONT)
	require.False(t, alone, "%s does not wait for its replica", c.kind)
	await.Until(t, "a replicated send", replicates)
}

// acknowledges reports whether a send to a built-in topic succeeds promptly.
func acknowledges(t *testing.T, c *wire.Conn) bool {
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	send := wire.Send{Topic: "BenchmarkTest", Properties: wire.Properties("WAIT", "true")}
	response, err := c.Do(ctx, wire.SendMessageV2, send.Header(), filler(1))
	return err == nil && response.Code == wire.Success
}

// A signer signs the encoded fields of a multiplexer. wire.Signed would make the load generator the bottleneck.
type signer struct {
	mac             hash.Hash
	members         [][]byte
	signed, content []byte
}

func newSigner() *signer { return &signer{mac: hmac.New(sha1.New, []byte(benchSecret))} }

// sign returns the fields with the credentials of benchUser. The result is valid until the next call.
func (s *signer) sign(fields, body []byte) []byte {
	s.signed = append(append(s.signed[:0], fields...), `,"AccessKey":"`+benchUser+`"`...)
	s.members = slices.AppendSeq(s.members[:0], bytes.SplitSeq(s.signed[1:len(s.signed)-1], []byte(`","`)))
	slices.SortFunc(s.members, bytes.Compare)
	s.content = s.content[:0]
	for _, member := range s.members {
		_, rest, _ := bytes.Cut(member, []byte(`":"`))
		for len(rest) > 0 {
			text, escaped, found := bytes.Cut(rest, []byte(`\u000`)) // a separator of properties
			s.content, rest = append(s.content, text...), nil
			if found {
				s.content, rest = append(s.content, escaped[0]-'0'), escaped[1:]
			}
		}
	}
	s.mac.Reset()
	s.mac.Write(s.content)
	s.mac.Write(body)
	s.signed = base64.StdEncoding.AppendEncode(append(s.signed, `,"Signature":"`...), s.mac.Sum(s.content[:0]))
	return append(s.signed, '"')
}

func TestSigner(t *testing.T) {
	decode := func(fields []byte) (ext map[string]string) {
		require.NoError(t, json.Unmarshal(fmt.Appendf(nil, "{%s}", fields), &ext))
		return ext
	}
	s, body := newSigner(), filler(10)
	for _, fields := range [][]byte{sendFields("T", 1, ""), pullFields(nil, "G", "T", 1, 2)} {
		assert.Equal(t, decode(s.sign(fields, body))["Signature"], wire.Signed(benchUser, benchSecret, decode(fields), body)["Signature"])
	}
}
