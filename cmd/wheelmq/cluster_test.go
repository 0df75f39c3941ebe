package main

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testcert"
)

// A trio is the servers of the compose example on loopback, with TLS and access control.
type trio struct {
	*testing.T
	servers     map[string]*server  // by broker address
	args        map[string][]string // likewise
	nameServers string
	controllers string
	relay       string // of the first name server
}

func startTrio(t *testing.T) *trio {
	text := require.Value(os.ReadFile("../../deploy/compose-cluster.yaml"))(t)
	hosts, ports := []string{"mq1", "mq2", "mq3"}, map[string]string{}
	var renames []string
	for _, host := range hosts {
		ports[host] = freePort(t)
		renames = append(renames, host+":9876", "127.0.0.1:"+ports[host], host+":9877", "127.0.0.1:"+freePort(t))
	}
	rename := strings.NewReplacer(renames...).Replace
	var compose struct {
		Services map[string]struct{ Command []string }
	}
	require.NoError(t, yaml.Unmarshal([]byte(rename(string(text))), &compose))
	c := &trio{T: t, servers: map[string]*server{}, args: map[string][]string{},
		nameServers: rename("mq1:9876;mq2:9876;mq3:9876"), controllers: rename("mq1:9877;mq2:9877;mq3:9877")}
	cert := testcert.NewCA(t).Issue(t, "127.0.0.1")
	for _, host := range hosts {
		first, err := freeport.Take(4) // VIP port, relay, broker, replication
		require.NoError(t, err)
		addr := freeport.Address(first + 2)
		c.args[addr] = append(compose.Services[host].Command, "brokerIP1=127.0.0.1", "--bind=127.0.0.1", "--http-port="+freePort(t),
			"--store="+t.TempDir(), "--namesrv-port="+ports[host], "--namesrv="+c.nameServers, fmt.Sprint("listenPort=", first+2),
			fmt.Sprint("masterRelay=broker-a=:", first+1), "trustedProxies=127.0.0.1", "controllerHeartBeatTimeoutMills=20000",
			"tls.server.mode=enforcing", "tls.server.certPath="+cert.CertPath, "tls.server.keyPath="+cert.KeyPath,
			"authenticationEnabled=true", "authorizationEnabled=true",
			`innerClientAuthenticationCredentials={"accessKey":"inner","secretKey":"inner-secret"}`)
		c.relay = cmp.Or(c.relay, freeport.Address(first+1))
		c.start(addr)
	}
	return c
}

func (c *trio) start(addr string) {
	s := startServer(c.T, c.args[addr]...)
	c.servers[addr] = s
	go func() {
		for s.lines.Scan() { // a full pipe would stop the server
		}
	}()
}

// expect repeats a command until it ends with an exit code and prints a text.
func (c *trio) expect(code int, text string, args ...string) []byte {
	c.Helper()
	where := "--namesrv=" + c.nameServers
	if args[0] == "controller" {
		where = "--controller=" + c.controllers
	}
	if !slices.Contains(args, "--access-key=stranger") {
		args = append(args, "--access-key=inner")
	}
	for end := time.Now().Add(await.Patience); ; time.Sleep(100 * time.Millisecond) {
		var out, errs bytes.Buffer
		got := run(append(args, where, "--secret-key=inner-secret", "--tls-insecure"), &out, &errs)
		if got == code && strings.Contains(out.String()+errs.String(), text) {
			return out.Bytes()
		}
		if time.Now().After(end) {
			c.Fatalf("%v: exit code %d, want %d and %q in\n%s%s", args, got, code, text, &out, &errs)
		}
	}
}

// roles waits for a healthy group of three.
func (c *trio) roles() (master, slave *admin.Replica) {
	t := require.JSON[admin.Topology](c.T, string(c.expect(0, `"copies": 3`, "cluster", "--json")))
	require.Len(c, t.Controllers, 3)
	list := t.Groups[0].Replicas
	i := slices.IndexFunc(list, func(r *admin.Replica) bool { return r.Writable })
	return list[i], list[(i+1)%3]
}

func TestComposeCluster(t *testing.T) {
	t.Parallel()
	c := startTrio(t)
	_, slave := c.roles()
	c.expect(0, "", "topics", "create", "orders")
	c.expect(0, "responds at "+c.relay, "doctor", "orders")
	c.expect(exitRefused, "", "controller", "remove", "n1", "--access-key=stranger")
	c.expect(exitRefused, "", "promote", slave.Address, "--access-key=stranger")
	c.expect(0, ": master", "promote", slave.Address)
	c.roles()
	c.expect(0, ": slave", "demote", slave.Address)

	master, _ := c.roles()
	c.expect(0, "", "send", "orders", "before")
	c.expect(exitRefused, "still alive", "controller", "forget", "broker-a", fmt.Sprint(master.BrokerID))
	require.NoError(t, c.servers[master.Address].cmd.Process.Kill())
	c.expect(0, "", "send", "orders", "after")
	c.expect(exitDegraded, fmt.Sprint("wheelmq controller forget broker-a ", master.BrokerID, " -a 127.0.0.1:"), "cluster")
	c.expect(exitUnreachable, master.Address+" does not respond", "doctor") // a name server is down too
	c.start(master.Address)
	c.roles()
	c.expect(0, "", "controller", "remove", "n3")
	c.expect(exitDegraded, "remove it from controllerAddr", "cluster")
}

func TestCluster_GivesAHintThatWorksUnderAContext(t *testing.T) {
	t.Setenv(contextsFileEnv, filepath.Join(t.TempDir(), "contexts.json"))
	c := startTrio(t)
	_, slave := c.roles()
	expect(t, 0, "saved", "context add three "+c.nameServers+" --access-key inner --secret-key inner-secret --tls-insecure")
	expect(t, 0, "now connect to", "context use three")
	expect(t, exitUnreachable, "needs TLS, pass --tls", "timers list -n "+c.controllers)
	expect(t, 0, "broker-a", "controller export -a "+c.controllers)
	expect(t, 0, "master", "cluster -a "+c.controllers)
	expect(t, 0, c.servers[slave.Address].ready.HTTP+" (context three) up", "healthcheck --path /ready")
	// With one address that the cluster does not report, no controller gets the context's TLS settings or credentials.
	expect(t, exitUnreachable, "require TLS, pass --context", "controller export --timeout 100ms -a "+c.controllers+";127.0.0.1:"+freePort(t))

	require.NoError(t, c.servers[slave.Address].cmd.Process.Kill())
	await.Until(t, "a failed health check", func() bool {
		code, output := execute("healthcheck", "--path", "/live")
		return code == 1 && strings.Contains(output, c.servers[slave.Address].ready.NameServer+": ")
	})
	hint := regexp.MustCompile(`controller forget .* --context three`)
	await.Until(t, "the hint of doctor", func() bool {
		_, output := execute("doctor")
		return hint.MatchString(output)
	})
	await.Until(t, "a hint that works", func() bool {
		_, output := execute("cluster")
		if command := hint.FindString(output); command != "" {
			_, output = execute(strings.Fields(command)...)
		}
		return strings.HasPrefix(output, "forgot ") && strings.Contains(output, "still have the IDs [")
	})
}
