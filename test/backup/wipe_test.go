package backup

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/s3lab"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

var wipes = flag.Int("wipes", 0, "kill and wipe a server so often, behind a bucket that is only slow, and print the largest loss")

const (
	topic      = "orders"
	bucketTime = 50 * time.Millisecond
	senders    = 10
)

// A sent message is acknowledged. Its body begins with its number.
type sent struct {
	number int
	at     time.Time
	took   time.Duration
}

// Of ten messages one is a timer for tomorrow, and one a timer of up to a second.
func isFar(number int) bool  { return number%10 == 0 }
func isNear(number int) bool { return number%10 == 1 }

func message(number int) wire.Send {
	m := wire.Send{Topic: topic, Body: fmt.Appendf(nil, `%d {"order":"%016x","customer":%d,"note":%q}`,
		number, rand.Uint64(), rand.IntN(1e6), strings.Repeat("unpaid ", rand.IntN(40)))}
	if isFar(number) {
		m.Properties = wire.Properties("TIMER_DELAY_SEC", "86400")
	} else if isNear(number) {
		m.Properties = wire.Properties("TIMER_DELAY_MS", strconv.Itoa(100+number%900))
	}
	return m
}

func numberOf(m wire.Message) int {
	text, _, _ := strings.Cut(string(m.Body), " ")
	number, _ := strconv.Atoi(text)
	return number
}

// load sends at a rate until stop is called or the server is gone.
func load(t *testing.T, s *peer.Target, perSecond int, message func(number int) wire.Send) (stop func() []sent) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	results, start := make([][]sent, senders), time.Now()
	for i := range senders {
		c := wire.Dial(t, s.BrokerAddr)
		running.Go(func() {
			for n := i; ctx.Err() == nil; n += senders {
				time.Sleep(time.Until(start.Add(time.Duration(n) * time.Second / time.Duration(perSecond))))
				m, began := message(n), time.Now()
				reply, err := c.Do(t.Context(), wire.SendMessageV2, m.Header(), m.Body)
				if err != nil {
					return
				}
				if reply.Code != wire.Success {
					t.Errorf("a send is refused: %v", reply)
					return
				}
				results[i] = append(results[i], sent{n, time.Now(), time.Since(began)})
			}
		})
	}
	return func() (all []sent) {
		cancel()
		running.Wait()
		for _, r := range results {
			all = append(all, r...)
		}
		return all
	}
}

func restoreArgs(keys map[string]string, more ...string) []string {
	args := append([]string{"restore", keys["backupTo"], "--json"}, more...)
	for key, value := range keys {
		args = append(args, "--set", key+"="+value)
	}
	return args
}

// restore runs wheelmq restore, and returns the time of the state.
func restore(t *testing.T, keys map[string]string, more ...string) time.Time {
	t.Helper()
	return time.UnixMilli(require.JSON[struct{ TimeMs int64 }](t, peer.MustRun(t, restoreArgs(keys, more...)...)).TimeMs)
}

func awaitAge(t *testing.T, s *peer.Target, since time.Time) {
	t.Helper()
	suite.Eventually(t, await.Patience, "the backup", func() bool {
		passed := time.Since(since)
		age, found := peer.Metric(t, s.HTTPAddr, "wheelmq_backup_age_seconds", "")
		return found && age < passed.Seconds()
	})
}

func sometimes(percent int) func() bool { return func() bool { return rand.IntN(100) < percent } }

// A restored server has all that was acknowledged before the time that restore names, and no message twice.
func TestWipe_LosesOnlyTheLastUpload(t *testing.T) {
	t.Parallel()
	server := s3lab.Start(t)
	server.Inject(s3lab.Fault{Delay: bucketTime})
	if *wipes == 0 {
		server.Inject(s3lab.Fault{When: sometimes(4), DropAnswer: true})
		server.Inject(s3lab.Fault{When: sometimes(4), Refuse: 503})
		server.Inject(s3lab.Fault{When: sometimes(4), Method: "PUT", CorruptRequest: true})
		server.Inject(s3lab.Fault{When: sometimes(4), Method: "GET", CorruptAnswer: true})
	}
	var worst time.Duration
	for round := range max(*wipes, suite.Sized(1, 10)) {
		t.Run(strconv.Itoa(round), func(t *testing.T) { worst = max(worst, wipe(t, server.Keys(fmt.Sprint("wipe-", round)))) })
	}
	t.Logf("the oldest lost message was acknowledged %v before its kill", worst)
}

func wipe(t *testing.T, keys map[string]string) (lostFor time.Duration) {
	s := peer.StartKind(t, peer.Ours, keys)
	wire.Dial(t, s.BrokerAddr).MustCreateTopic(t, topic, 1)
	stop := load(t, s, suite.Sized(500, 5000), message)
	awaitAge(t, s, time.Now())
	time.Sleep(rand.N(2 * time.Second)) // any moment between two uploads
	killed := time.Now()
	s.Kill()
	acknowledged := stop()

	home := peer.HomeDir(t)
	state := restore(t, keys, "--to", filepath.Join(home, "store"))
	restored := peer.StartIn(t, peer.Ours, home, nil)
	c := wire.Dial(t, restored.BrokerAddr)
	timers := c.MaxOffset(t, "rmq_sys_wheel_timer", 0)
	var seen map[int]int
	var far int64
	suite.Eventually(t, await.Patience, "each timer to be delivered or far", func() bool {
		seen = lists.Tally(c.PullAll(t, wire.Pull{Group: "TOOLS_CONSUMER", Topic: topic}), numberOf)
		far = pending(t, restored, "--from", "+1h")
		near := int64(0)
		for number, times := range seen {
			require.Equal(t, times, 1, "deliveries of message %d", number)
			if isNear(number) {
				near++
			}
		}
		return near+far == timers
	})
	require.NotEqual(t, far, 0)
	for _, m := range acknowledged {
		switch {
		case isFar(m.number) && m.at.Before(state):
			far--
		case !isFar(m.number) && seen[m.number] == 0:
			require.False(t, m.at.Before(state), "message %d is lost, which is older than the restored state", m.number)
			lostFor = max(lostFor, killed.Sub(m.at))
		}
	}
	assert.AtLeast(t, far, 0, "far timers beyond those that were acknowledged in time")
	t.Logf("%d sends, of which those of the last %v are lost", len(acknowledged), lostFor)
	return lostFor
}

func pending(t *testing.T, s *peer.Target, more ...string) int64 {
	t.Helper()
	out := peer.MustRun(t, append([]string{"timers", "count", "--json", "--http", s.HTTPAddr}, more...)...)
	return require.JSON[struct{ Total int64 }](t, out).Total
}
