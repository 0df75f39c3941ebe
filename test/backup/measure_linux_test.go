package backup

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/s3lab"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

var measure = flag.Bool("measure", false, "print how long a large restore takes, and what a backup costs the sends; needs a quiet machine")

const manyTimers, month = 1_000_000, "2678400"

func needMeasure(t *testing.T) {
	if !*measure {
		t.Skip("needs -measure")
	}
}

// sendMany sends the messages with the numbers below count, a hundred at a time.
func sendMany(t *testing.T, s *peer.Target, count int, message func(number int) wire.Send) {
	const atOnce = 100
	c := wire.Dial(t, s.BrokerAddr)
	await.Together(atOnce, func(first int) {
		for n := first; n < count; n += atOnce {
			m := message(n)
			reply, err := c.DoBinary(t.Context(), wire.SendMessageV2, m.Header(), m.Body)
			assert.True(t, err == nil && reply.Code == wire.Success, "%v, %v", reply, err)
		}
	})
}

// farTimer is due in three to thirty days.
func farTimer(number int) wire.Send {
	m := message(number)
	m.Properties = wire.Properties("TIMER_DELAY_SEC", strconv.Itoa(3*86400+rand.IntN(27*86400)))
	return m
}

// startLarge returns a server with a million timers and 1 GiB of log, much of which does not compress.
func startLarge(t *testing.T, keys map[string]string) *peer.Target {
	keys["timerMaxDelaySec"] = month
	s := peer.StartKind(t, peer.Ours, keys)
	c := wire.Dial(t, s.BrokerAddr)
	c.MustCreateTopic(t, topic, 1)
	c.MustCreateTopic(t, "ballast", 1)
	sendMany(t, s, manyTimers, farTimer)
	random, body := rand.NewChaCha8([32]byte{}), make([]byte, 128<<10)
	for {
		_, _ = random.Read(body[:len(body)/2]) // it never fails
		c.MustSend(t, wire.Send{Topic: "ballast", Body: body})
		if c.MaxOffset(t, "ballast", 0)*int64(len(body)) >= 1<<30-manyTimers*400 {
			return s
		}
	}
}

func TestMeasure_Restores(t *testing.T) {
	needMeasure(t)
	server := s3lab.Start(t)
	server.Inject(s3lab.Fault{Delay: bucketTime})
	keys := server.Keys("large")
	keys["backupRestore"] = "true"
	s := startLarge(t, keys)
	awaitAge(t, s, time.Now())
	for _, from := range []string{"segments", "a snapshot"} {
		s.Kill()
		require.NoError(t, os.RemoveAll(s.StoreDir))
		began := time.Now()
		s.Launch()
		wire.Dial(t, s.BrokerAddr).MustSend(t, message(2))
		t.Logf("from %s, the wiped server takes sends after %v", from, time.Since(began))
		require.Equal(t, pending(t, s), manyTimers)
		suite.Eventually(t, await.Patience, "a snapshot", func() bool { return uploaded(t, s) > 300<<20 || from != "segments" })
		for last := -1.0; uploaded(t, s) > last+1<<20; time.Sleep(3 * time.Second) {
			last = uploaded(t, s)
		}
	}
	before := time.Now()
	peer.MustRun(t, "timers", "cancel", "--topic", topic, "--yes", "--http", s.HTTPAddr)
	require.Equal(t, pending(t, s), 0)
	awaitAge(t, s, time.Now())
	s.Stop()
	require.NoError(t, os.RemoveAll(s.StoreDir))
	began := time.Now()
	restore(t, keys, "--to", s.StoreDir, "--at", strconv.FormatInt(before.UnixMilli(), 10))
	s.Launch()
	require.Equal(t, pending(t, s), manyTimers)
	t.Logf("--at has brought the cancelled timers back after %v", time.Since(began))
}

func TestMeasure_Follow(t *testing.T) {
	needMeasure(t)
	server, spare := s3lab.Start(t), peer.HomeDir(t)
	server.Inject(s3lab.Fault{Delay: bucketTime})
	keys := server.Keys("followed")
	s := startLarge(t, keys)
	follower := exec.Command(require.Value(peer.Binary())(t), restoreArgs(keys, "--to", filepath.Join(spare, "store"), "--follow")...)
	log := require.Value(follower.StderrPipe())(t)
	require.NoError(t, follower.Start())
	for lines := bufio.NewScanner(log); lines.Scan() && !strings.Contains(lines.Text(), "follows the backup"); {
	}
	wire.Dial(t, s.BrokerAddr).MustSend(t, farTimer(0))
	awaitAge(t, s, time.Now())
	s.Kill()
	began := time.Now()
	require.NoError(t, errors.Join(follower.Process.Signal(syscall.SIGTERM), follower.Wait()))
	s = peer.StartIn(t, peer.Ours, spare, keys)
	wire.Dial(t, s.BrokerAddr).MustSend(t, message(2))
	t.Logf("the follower's store takes sends after %v", time.Since(began))
	require.Equal(t, pending(t, s), manyTimers+1)
}

func TestMeasure_Snapshots(t *testing.T) {
	needMeasure(t)
	const queues = 100
	for name, fill := range map[string]func(*testing.T, *peer.Target){
		"timers": func(t *testing.T, s *peer.Target) { sendMany(t, s, 10*manyTimers, farTimer) },
		"queues": func(t *testing.T, s *peer.Target) {
			c := wire.Dial(t, s.BrokerAddr)
			for n := range 100_000 / queues {
				c.MustCreateTopic(t, fmt.Sprint(topic, n), queues)
			}
			sendMany(t, s, 100_000, func(n int) wire.Send {
				return wire.Send{Topic: fmt.Sprint(topic, n/queues), QueueID: n % queues, Body: message(n).Body}
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			server := s3lab.Start(t)
			keys, watcher := server.Keys("snapshots"), server.Another(t).Keys("snapshots")
			keys["timerMaxDelaySec"] = month
			s := peer.StartVirtual(t, peer.HomeDir(t), keys)
			wire.Dial(t, s.BrokerAddr).MustCreateTopic(t, topic, 1)
			fill(t, s)
			for hour := range 2 {
				wire.Dial(t, s.BrokerAddr).MustSend(t, farTimer(0))
				awaitAge(t, s, time.Now())
				server.ResetCounts()
				s.Advance(t, time.Hour)
				for snapshots(t, watcher) < hour+2 {
					time.Sleep(2 * time.Second)
				}
				size := require.Value(exec.Command("du", "-sm", s.StoreDir).Output())(t)
				t.Logf("snapshot %d of %s MiB: %+v", hour+1, strings.Fields(string(size))[0], server.Counts())
			}
		})
	}
}

func TestMeasure_Export(t *testing.T) {
	needMeasure(t)
	url := "file://" + t.TempDir()
	s := peer.StartKind(t, peer.Ours, map[string]string{"backupTo": url})
	wire.Dial(t, s.BrokerAddr).MustCreateTopic(t, topic, 1)
	sendMany(t, s, 1_000_000, func(n int) wire.Send {
		m := message(n)
		m.Body = append(m.Body, strings.Repeat("订单未支付", n%3)...)
		m.Properties = wire.Properties("UNIQ_KEY", fmt.Sprintf("%032X", n), "TAGS", "paid", "KEYS", fmt.Sprint("order-", n))
		return m
	})
	s.Stop()
	logEnd := require.JSON[struct{ Brokers []struct{ LogEnd float64 } }](t, peer.MustRun(t, "restore", url, "--list", "--json")).Brokers[0].LogEnd
	for range 5 {
		export, began := exec.Command(require.Value(peer.Binary())(t), "export", topic, "--from", url), time.Now()
		require.NoError(t, export.Run())
		t.Logf("%.0f MB at %.0f MB/s in %d MiB",
			logEnd/1e6, logEnd/1e6/time.Since(began).Seconds(), export.ProcessState.SysUsage().(*syscall.Rusage).Maxrss>>10)
	}
}

func snapshots(t *testing.T, keys map[string]string) int {
	return require.JSON[struct{ Brokers []struct{ Snapshots int } }](t, peer.MustRun(t, restoreArgs(keys, "--list")...)).Brokers[0].Snapshots
}

func uploaded(t *testing.T, s *peer.Target) float64 {
	bytes, _ := peer.Metric(t, s.HTTPAddr, "wheelmq_backup_uploaded_bytes_total", "")
	return bytes
}

// startApart runs the S3 server and its proxy in a copy of the test that gets only idle CPU time, as a stand-in for another machine.
func startApart(t *testing.T) (*s3lab.Server, *os.Process) {
	if os.Getenv("WHEELMQ_TEST_BUCKET") != "" {
		server := s3lab.Start(t)
		server.Inject(s3lab.Fault{Delay: bucketTime})
		fmt.Println(server.Endpoint)
		require.Value(io.Copy(io.Discard, os.Stdin))(t)
		t.SkipNow()
	}
	apart := exec.Command("chrt", "-i", "0", "env", "WHEELMQ_TEST_BUCKET=1", os.Args[0], "-measure", "-test.run", t.Name())
	input, output := require.Value(apart.StdinPipe())(t), require.Value(apart.StdoutPipe())(t)
	require.NoError(t, apart.Start())
	t.Cleanup(func() {
		assert.NoError(t, errors.Join(apart.Process.Signal(syscall.SIGCONT), input.Close(), apart.Wait()))
	})
	server := &s3lab.Server{Proxy: new(s3lab.Proxy)}
	require.Value(fmt.Fscanln(output, &server.Endpoint))(t)
	return server, apart.Process
}

func TestMeasure_Costs(t *testing.T) {
	needMeasure(t)
	server, proxy := startApart(t)
	s := startLarge(t, map[string]string{})
	restart := func(keys map[string]string) {
		for key, value := range keys {
			s.Set(key, value)
		}
		s.Restart()
		time.Sleep(2 * time.Second)
	}
	for round := range 5 {
		restart(map[string]string{"backupTo": ""})
		t.Log("no backup:", costs(t, s))
		restart(server.Keys(fmt.Sprint("costs-", round)))
		t.Log("snapshot: ", costs(t, s), "uploaded MB:", int(uploaded(t, s)/1e6))
		awaitAge(t, s, time.Now())
		t.Log("steady:   ", costs(t, s))
		require.NoError(t, proxy.Signal(syscall.SIGSTOP))
		t.Log("outage:   ", costs(t, s))
		require.NoError(t, proxy.Signal(syscall.SIGCONT))
	}
}

// costs sends 5,000 messages a second for a while, of which every tenth is a timer.
func costs(t *testing.T, s *peer.Target) string {
	const length = 10 * time.Second
	c, due := wire.Dial(t, s.BrokerAddr), suite.Name(t, "due")
	c.MustCreateTopic(t, due, 1)
	ticks := cpuTicks(t, s)
	stop := load(t, s, 5000, func(number int) wire.Send {
		m := message(10*number + 2)
		if number%10 == 0 {
			at := strconv.FormatInt(time.Now().UnixMilli()+500, 10)
			m = wire.Send{Topic: due, Body: []byte(at), Properties: wire.Properties("TIMER_DELIVER_MS", at)}
		}
		return m
	})
	var lateness []time.Duration
	pull := wire.Pull{Group: "TOOLS_CONSUMER", Topic: due, Suspend: time.Second}
	for began := time.Now(); time.Since(began) < length; {
		got := c.MustPull(t, pull)
		pull.Offset = got.NextBeginOffset
		for _, m := range got.Messages {
			lateness = append(lateness, time.Since(time.UnixMilli(require.Value(strconv.ParseInt(string(m.Body), 10, 64))(t))))
		}
	}
	sends := lists.Map(stop(), func(m sent) time.Duration { return m.took })
	status := fixture.Text(t, fmt.Sprintf("/proc/%d/status", s.PIDs()[0]))
	return fmt.Sprintf("send p99 %v, lateness p99 %v, CPU %d ticks, memory %s kB", p99(sends), p99(lateness), cpuTicks(t, s)-ticks,
		regexp.MustCompile(`RssAnon:\s+(\d+)`).FindStringSubmatch(status)[1])
}

func p99(list []time.Duration) time.Duration {
	slices.Sort(list)
	return list[len(list)*99/100].Round(10 * time.Microsecond)
}

func cpuTicks(t *testing.T, s *peer.Target) int {
	fields := strings.Fields(fixture.Text(t, fmt.Sprintf("/proc/%d/stat", s.PIDs()[0])))
	return require.Value(strconv.Atoi(fields[13]))(t) + require.Value(strconv.Atoi(fields[14]))(t)
}
