package release_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

// javaScripts writes start scripts for RocketMQ's jars, and returns their directory.
func javaScripts(t *testing.T, nameServerHeap, brokerHeap string) string {
	dir, java := t.TempDir(), "java -cp '"+require.Value(peer.Classpath(t.Context()))(t)+"'"
	for _, name := range []string{"java.nio", "java.lang", "sun.nio.ch", "jdk.internal.ref", "jdk.internal.misc"} {
		java += " --add-opens=java.base/" + name + "=ALL-UNNAMED"
	}
	for name, main := range map[string]string{
		"mqnamesrv": nameServerHeap + " -Drmq.logback.configurationFile=rmq.namesrv.logback.xml org.apache.rocketmq.namesrv.NamesrvStartup",
		"mqbroker":  brokerHeap + " -Drmq.logback.configurationFile=rmq.broker.logback.xml org.apache.rocketmq.broker.BrokerStartup",
		"mqadmin":   "-Xmx1g org.apache.rocketmq.tools.command.MQAdminStartup",
	} {
		script := fmt.Sprintf(`exec %s -Duser.home="$HOME" %s "$@"`, java, main)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(script), 0o644))
	}
	return dir
}

// TestFirstMessage measures testdata/first-message.sh with both servers, and prints the medians.
func TestFirstMessage(t *testing.T) {
	if os.Getenv("WHEELMQ_BENCH") == "" {
		t.Skip("make bench-image runs this")
	}
	t.Setenv("PATH", filepath.Dir(require.Value(peer.Binary())(t))+":"+os.Getenv("PATH"))
	for _, server := range []struct{ name, scripts string }{
		{"WheelMQ", require.Value(filepath.Abs(checkout + "/deploy/rocketmq/bin"))(t)},
		{"RocketMQ with the heaps of its image", javaScripts(t, "-Xms1g -Xmx1g -Xmn512m", "-Xms2g -Xmx2g -Xmn1g -XX:+AlwaysPreTouch")},
		{"RocketMQ with heaps of 512 MiB", javaScripts(t, "-Xms512m -Xmx512m", "-Xms512m -Xmx512m -XX:+AlwaysPreTouch")},
	} {
		t.Run(server.name, func(t *testing.T) {
			const runs = 3
			ms, kib := make([]int, runs), make([]int, runs)
			for run := range runs {
				out := host(t).run("unshare", "-rnpf", "--mount-proc", "--kill-child", "testdata/first-message.sh", server.scripts, t.TempDir())
				_, err := fmt.Sscan(out, &ms[run], &kib[run])
				require.NoError(t, err, "%s", out)
			}
			slices.Sort(ms)
			slices.Sort(kib)
			t.Logf("%d ms of %v, %d MiB of %v KiB", ms[runs/2], ms, kib[runs/2]/1024, kib)
		})
	}
}
