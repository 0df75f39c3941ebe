package node_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"
	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/app/node"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
	"github.com/wheelmq/wheelmq/remoting/signature"
)

// password is that of every user.
const password = "open-sesame"

var protection = []string{
	"authenticationEnabled=true", "authorizationEnabled=true",
	`initAuthenticationUser={"username":"root","password":"` + password + `"}`,
	`innerClientAuthenticationCredentials={"accessKey":"inner","secretKey":"` + password + `"}`,
}

// A guarded is an instance, by default in memory, whose log must never contain a password.
type guarded struct {
	*node.Instance
	t     *testing.T
	lines *logtest.Hook
}

func tryGuarded(t *testing.T, cfg node.Config, set ...string) (g guarded, err error) {
	t.Helper()
	log, lines := logtest.NewNullLogger()
	log.SetLevel(logrus.DebugLevel)
	cfg.Config, cfg.Log = config.Default(), log
	if cfg.Test == nil {
		cfg.Test = &node.TestConfig{Memory: true, API: true}
	}
	cfg.ListenPort, cfg.NamesrvListenPort, cfg.HTTPPort, cfg.BindAddress = 0, 0, 0, "127.0.0.1"
	cfg.MappedFileSizeCommitLog, cfg.MappedFileSizeConsumeQueue = 16<<20, 200_000
	for _, assignment := range set {
		if _, err := cfg.Set(assignment); err != nil {
			return g, err
		}
	}
	g = guarded{t: t, lines: lines}
	if g.Instance, err = node.Start(t.Context(), cfg); err != nil {
		return g, err
	}
	t.Cleanup(func() {
		assert.NoError(t, g.Close(context.Background()))
		assert.Equal(t, g.logged(password), 0, "log lines with a password")
	})
	return g, nil
}

func startGuarded(t *testing.T, cfg node.Config, set ...string) guarded {
	t.Helper()
	return require.Value(tryGuarded(t, cfg, set...))(t)
}

func (g guarded) logged(text string) (n int) {
	return lists.Count(g.lines.AllEntries(), func(entry *logrus.Entry) bool {
		return strings.Contains(fmt.Sprint(entry.Message, entry.Data), text)
	})
}

// callAt sends "key=value" fields as a user, unsigned for "".
func (g guarded) callAt(addr, user string, code int32, fields, body string) *remoting.Command {
	g.t.Helper()
	ctx := await.Deadline(g.t)
	conn := require.Value(dialerAs(user).Dial(ctx, addr))(g.t)
	defer conn.Close()
	return require.Value(conn.Exchange(ctx, code, extOf(fields), []byte(body)))(g.t)
}

func extOf(fields string) *remoting.ExtWriter {
	ext := new(remoting.ExtWriter)
	for field := range strings.FieldsSeq(fields) {
		key, value, _ := strings.Cut(field, "=")
		ext.String(key, value)
	}
	return ext
}

func (g guarded) want(answer int32, user string, code int32, fields, body string) *remoting.Command {
	g.t.Helper()
	reply := g.callAt(g.BrokerAddr(), user, code, fields, body)
	require.Equal(g.t, reply.Code, answer, "code %d as %q: %s", code, user, reply.Remark)
	return reply
}

// addUser creates a user with grants such as Topic:T=Pub.
func (g guarded) addUser(name string, grants ...string) {
	g.t.Helper()
	g.want(0, "root", remoting.AuthCreateUser, "username="+name, `{"password":"`+password+`"}`)
	for _, grant := range grants {
		resource, action, _ := strings.Cut(grant, "=")
		g.want(0, "root", remoting.AuthUpdateACL, "subject=User:"+name,
			fmt.Sprintf(`{"policies":[{"entries":[{"resource":%q,"actions":[%q],"decision":"Allow"}]}]}`, resource, action))
	}
}

func sendFields(topic string) string { return "a=P c=TBW102 d=1 e=0 f=0 g=1 h=0 b=" + topic }

func TestAccess_RefusesToStart(t *testing.T) {
	for want, set := range map[string][]string{
		"needs authenticationEnabled": {"authorizationEnabled=true"},
		"true or false":               {"authenticationEnabled=ture"},
		"no user exists":              {"authenticationEnabled=true"},
		"no account in":               {"aclEnable=true", "rocketmqHome=" + t.TempDir()},
		"no permissions would":        {"aclEnable=true", "authenticationEnabled=true"},
		"runs no Java":                {"authenticationEnabled=true", "authenticationProvider=com.example.LDAP"},
		"takes no addresses":          {"authenticationEnabled=true", "authenticationWhitelist=28,127.0.0.1"},
		"on one line":                 {`initAuthenticationUser={"username":"root","password":"` + password},
		"which needs users":           {"httpOpenPaths=/live"},
		"is not one of":               {"authenticationEnabled=true", "httpOpenPaths=/admin/"},
	} {
		_, err := tryGuarded(t, node.Config{}, set...)
		assert.ErrorContains(t, err, want, set)
		assert.False(t, strings.Contains(err.Error(), password), set)
	}
}

func TestAccess_UsersCanBePreparedOnAnOpenServer(t *testing.T) {
	g := startGuarded(t, node.Config{}, protection[2], "authenticationMetadataProvider=Local")
	g.addUser("app")
	g.want(0, "", remoting.SendMessageV2, sendFields("T"), "x")
	g.want(1, "", remoting.AuthCreateUser, "username=boss", `{"password":"p","userType":"Super"}`)
	list := g.want(0, "", remoting.AuthListUser, "AccessKey=root", "")
	assert.False(t, strings.Contains(string(list.Body), password), "a claimed name got passwords: %s", list.Body)
	assert.Equal(t, g.logged("no access control: every program on this machine"), 1, "lines say who can reach the server")
}

func TestAccess_ChangesActAtOnceAndRefusalsShow(t *testing.T) {
	g := startGuarded(t, node.Config{}, protection...)
	g.addUser("app", "Topic:T=Pub", "Cluster:*=Get")
	for _, code := range []int32{remoting.GetBrokerConfig, remoting.AuthGetUser, remoting.AuthListUser} {
		body := g.want(0, "app", code, "username=app", "").Body
		assert.True(t, len(body) != 0 && !strings.Contains(string(body), password), "code %d: %s", code, body)
	}
	g.want(16, "root", remoting.UpdateBrokerConfig, "", "authenticationEnabled=false")
	g.want(16, "root", remoting.AuthUpdateUser, "username=app", `{"userStatus":"disabled"}`)
	g.want(16, "root", remoting.AuthDeleteACL, "subject=User:app resource=T", "")
	g.want(0, "app", remoting.SendMessageV2, sendFields("T"), "x")
	g.want(0, "root", remoting.AuthDeleteUser, "username=app", "")
	g.addUser("app")
	for range 3 {
		g.want(16, "app", remoting.SendMessageV2, sendFields("T"), "x")
	}
	assert.Equal(t, g.logged("acl grant 'app' Pub 'Topic:T'"), 1, "logged refusals")
	assert.Contains(t, g.page("/metrics"), `_refused_total{reason="no_permission"} 3`)
}

func TestAccess_AnUnknownRequestCodeIsAuthenticatedFirst(t *testing.T) {
	const unknown = 9999
	g := startGuarded(t, node.Config{}, protection...)
	g.want(remoting.NoPermission, "stranger", unknown, "", "")
	g.want(remoting.RequestCodeNotSupported, "root", unknown, "", "")
}

func TestAccess_PutTopicNeedsOnlyCreate(t *testing.T) {
	g := startGuarded(t, node.Config{}, protection...)
	g.addUser("blind", "Topic:blind=Create")
	g.addUser("owner", "Topic:owner=All")
	for _, user := range []string{"blind", "owner"} {
		c := adminAs(t, user, g.NameServerAddr())
		require.NoError(t, c.CreateTopic(t.Context(), user, 16, ""))
		require.NoError(t, c.CreateTopic(t.Context(), user, 3, ""))
		require.NoError(t, c.CreateTopic(t.Context(), user, 0, "DELAY"))
		got := g.Control().Broker().TopicConfig(user)
		assert.True(t, got.ReadQueueNums == 3 && got.Attributes["message.type"] == "DELAY", "%s: got %+v", user, got)
	}
}

func TestAccess_StoredMessagesCountForTheirOwnTopic(t *testing.T) {
	g := startGuarded(t, node.Config{}, protection...)
	g.addUser("app", "Topic:T=Sub", "Group:G=Sub")
	for fields, want := range map[string]int32{
		"T": 0, "T i=DELAY\x0118\x02": 0, "U": 16, "U i=REAL_TOPIC\x01T\x02": 16, "U i=DELAY\x0118\x02REAL_TOPIC\x01T\x02": 16,
	} {
		named := fmt.Sprint("topic=T originTopic=T group=G delayLevel=18 offset=", g.put("root", sendFields(fields), "x"))
		g.want(want, "app", remoting.ViewMessageByID, named, "")
		g.want(want, "app", remoting.ConsumerSendMsgBack, named, "")
	}
}

func TestAccess_ABodyIsNoRecord(t *testing.T) {
	const bodyOffset = 88 // of the first record
	inner := message.Record{Topic: "T", Body: []byte("x")}
	body := make([]byte, message.EncodedLen(&inner))
	message.Encode(body, &inner)
	message.Patch(body, 0, bodyOffset, 1)
	g := startGuarded(t, node.Config{}, protection...)
	g.addUser("app", "Topic:T=All")
	g.want(0, "app", remoting.SendMessageV2, sendFields("T"), string(body))
	named := fmt.Sprint("group=G delayLevel=-1 offset=", bodyOffset)
	g.want(0, "root", remoting.ViewMessageByID, named, "") // the store alone takes it for one
	g.want(1, "app", remoting.ViewMessageByID, named, "")
	g.want(1, "root", remoting.ConsumerSendMsgBack, named, "")
}

func TestAccess_NameServer(t *testing.T) {
	ns := startGuarded(t, node.Config{WithoutBroker: true}, protection...)
	external := "namesrvAddr=" + ns.NameServerAddr()
	stranger := startGuarded(t, node.Config{WithoutNameServer: true}, external, "brokerName=stranger")
	g := startGuarded(t, node.Config{}, append(slices.Clone(protection), external)...)
	routed := func(at guarded, user, topic string) bool {
		return at.callAt(at.NameServerAddr(), user, remoting.GetRouteInfoByTopic, "topic="+topic, "").Code == 0
	}
	await.Until(t, "both registrations", func() bool {
		return routed(ns, "", "broker-a") && stranger.logged("username cannot be null") > 0
	})
	assert.False(t, routed(ns, "", "stranger"), "a broker registered without credentials")
	g.addUser("app", "Group:G=Sub")
	if routed(g, "", "%RETRY%G") || routed(g, "app", "%RETRY%H") || !routed(g, "app", "%RETRY%G") {
		t.Error("a route query must create a retry topic for the group's own consumers only")
	}
}

func TestAccess_HTTP(t *testing.T) {
	g := startGuarded(t, node.Config{AdminToken: password}, append(slices.Clone(protection), "httpOpenPaths=/live")...)
	g.addUser("scraper", "Cluster:*=Get")
	g.addUser("operator", "Cluster:*=Update")
	for _, tt := range []struct {
		request, basic, header string
		want                   int
	}{
		{"GET /live", "", "", 200}, {"GET /metrics", "", "", 401}, {"GET /metrics", "scraper", "", 200},
		{"GET /admin/pending", "", "", 401}, {"GET /test/", "", "", 401}, {"GET /live/../admin/pending", "", "", 401},
		{"GET /admin/pending", "scraper", "", 403}, {"GET /admin/pending", "ghost", "", 401},
		{"GET /admin/pending", "root", "Via=proxy", 200}, {"GET /test/", "root", "", 200},
		{"GET /admin/pending", "", "Authorization=Bearer root:" + password, 200},
		{"GET /admin/pending", "", "Authorization=Bearer root:wrong", 401},
		{"GET /admin/pending", "", "Authorization=Bearer " + password, 200},
		{"GET /test/", "", "Authorization=Bearer " + password, 401},
		{"GET /admin/../test/", "", "Authorization=Bearer " + password, 401},
		{"GET /admin/pending", "operator", "", 200}, {"POST /admin/backup", "operator", "", 403},
		{"POST /admin/backup", "", "Authorization=Bearer " + password, 401}, {"GET /admin/backup", "root", "", 405},
		{"GET /admin/profiles/heap", "root", "", 200}, {"GET /admin/profiles/heap", "operator", "", 403},
		{"GET /admin/%70rofiles/cpu", "operator", "", 403}, {"GET /admin/profiles/mutex", "", "", 401},
		{"GET /admin/profiles/goroutine", "", "Authorization=Bearer " + password, 401}, {"GET /test/profiles/heap", "operator", "", 404},
		{"DELETE /admin/parked/0", "root", "", 404}, {"DELETE /admin/parked/0", "root", "Sec-Fetch-Site=cross-site", 403},
	} {
		method, path, _ := strings.Cut(tt.request, " ")
		r, _ := http.NewRequestWithContext(t.Context(), method, "http://"+g.HTTPAddr()+path, nil)
		if r.Close = true; tt.basic != "" {
			r.SetBasicAuth(tt.basic, password)
		}
		if key, value, ok := strings.Cut(tt.header, "="); ok {
			r.Header.Set(key, value)
		}
		reply := require.Value(http.DefaultClient.Do(r))(t)
		body, _ := io.ReadAll(reply.Body)
		reply.Body.Close()
		assert.Equal(t, reply.StatusCode, tt.want, "%+v: %.200s", tt, body)
	}
}

func TestAccess_PlainACLReloads(t *testing.T) {
	file := filepath.Join(t.TempDir(), "acl.yml")
	write := func(perms string) {
		fixture.Write(t, file, "accounts: [{accessKey: account, secretKey: "+password+", topicPerms: ["+perms+"]}]")
	}
	write("T=PUB")
	g := startGuarded(t, node.Config{}, "aclEnable=true", "rocketmq.acl.plain.file="+file)
	state := func(want health.State) func() bool {
		return func() bool { return g.Health().Parts["auth"].State == want }
	}
	write("T")
	await.Until(t, "the broken file in health", state(health.Degraded))
	g.want(0, "account", remoting.SendMessageV2, sendFields("T"), "x")
	write("U=PUB")
	await.Until(t, "the mended file", state(health.Up))
	g.want(1, "account", remoting.SendMessageV2, sendFields("T"), "x")
	g.want(1, "account", remoting.SendBatchMessage, sendFields("T"), "x")
	g.want(0, "account", remoting.SendMessageV2, sendFields("U"), "x")

	g = startGuarded(t, node.Config{}, protection[0], protection[1], "migrateAuthFromV1Enabled=true", "rocketmq.acl.plain.file="+file)
	g.want(16, "account", remoting.SendMessageV2, sendFields("T"), "x")
	g.want(0, "account", remoting.SendMessageV2, sendFields("U"), "x")
}

// dialerAs signs as a user, or not at all for "".
func dialerAs(user string) client.Dialer {
	if user == "" {
		return client.Dialer{}
	}
	return client.Dialer{AccessKey: user, Key: signature.NewKey(password)}
}

// adminAs returns an operator's client that ends with the test.
func adminAs(t *testing.T, user string, nameServers ...string) *admin.Client {
	c := admin.New(admin.Options{NameServers: nameServers, Timeout: await.Patience, Dialer: dialerAs(user)})
	t.Cleanup(func() { c.Close() })
	return c
}
