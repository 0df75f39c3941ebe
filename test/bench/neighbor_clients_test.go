package bench

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// The catch-up comes first, because it must evict the whole commit log from memory.
var neighbors = []neighbor{
	{name: "catch-up from a slow disk", client: catchingUp, once: storeBacklog, eachRun: slowDownDisk},
	{name: "500 SQL92 consumers", client: filteringConsumers},
	{name: "100 new groups a second", client: newGroups},
	{name: "4 MiB messages", client: largeMessages},
	{name: "2,000 TLS reconnects", client: reconnecting},
	{name: "timers due at one instant", client: timerPeak, window: peakAfter + 2*time.Second},
	{name: "bulk job", client: bulkJobs, once: storePending, onlyOurs: true},
	{name: "scrape of 40,000 queues", client: scraping, start: startScraped, fill: writeScrapedQueues},
}

// scaled divides the size of a neighbor by WHEELMQ_BENCH_SHRINK, for a trial of the benchmark itself.
func scaled(size int) int { return size / envInt("WHEELMQ_BENCH_SHRINK", 1) }

// repeat calls do at most once in each interval until the window ends, and returns the number of calls.
func repeat(window context.Context, interval time.Duration, do func(n int)) (n int) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for end, _ := window.Deadline(); time.Now().Before(end); n++ {
		do(n)
		select {
		case <-ticker.C:
		case <-window.Done():
		}
	}
	return n
}

func storeBacklog(t *testing.T, c *contender) { fillBacklog(t, c.subject, scaled(400_000)) }

func slowDownDisk(t *testing.T, c *contender) {
	disk := newThrottle(t, c.target.StoreDir)
	pageOut(t, c.target)
	disk.add(t, c.pids)
	t.Cleanup(func() { disk.remove(t, c.pids) })
	read := func() int64 { return require.Value(procNumber(c.pids[0], "io", "read_bytes"))(t) }
	before := read()
	t.Cleanup(func() { fmt.Printf("  the server read %.0f MiB from the disk\n", mib(read()-before)) })
}

func catchingUp(t *testing.T, o neighborOrder, begin func() context.Context) string {
	var rate float64
	window := begin()
	stop := catchUp(t, o.subject(), &rate)
	<-window.Done()
	stop()
	require.True(t, rate > 0, "the group has received nothing")
	return fmt.Sprintf("consumed %.1f MiB/s", rate)
}

// filteringConsumers keeps pulls with different filters waiting on one queue, and sends 2,000 messages a second that match none.
// A last message matches all of them, which shows that they were waiting.
func filteringConsumers(t *testing.T, o neighborOrder, begin func() context.Context) string {
	const batch = 200
	topic := o.newTopic(t, 1)
	producer, consumers := wire.Dial(t, o.Broker), wire.Dial(t, o.Broker)
	consumers.MustPull(t, wire.Pull{Group: topic, Topic: topic})
	var waiting sync.WaitGroup
	for i := range scaled(500) {
		waiting.Go(func() {
			_, err := pullNext(t.Context(), consumers, wire.Pull{
				Group: topic, Topic: topic, ExpressionType: "SQL92", Subscription: fmt.Sprintf("node = 'n%d' or node = 'all'", i),
			})
			assert.NoError(t, err)
		})
	}
	items := lists.Of(batch, func(i int) wire.BatchItem {
		return wire.BatchItem{Body: filler(100), Properties: wire.Properties("KEYS", drawKey(), "TAGS", "push", "node", "elsewhere")}
	})
	batches := repeat(begin(), 100*time.Millisecond, func(int) { producer.SendBatch(t, wire.Send{Topic: topic}, items...).Must(t) })
	producer.MustSend(t, wire.Send{Topic: topic, Body: filler(1), Properties: wire.Properties("node", "all")})
	waiting.Wait()
	return fmt.Sprintf("%d messages passed %d filters", batches*batch, scaled(500))
}

// pullNext repeats a long poll until it returns a message.
func pullNext(ctx context.Context, c *wire.Conn, p wire.Pull) (wire.Pulled, error) {
	for p.Suspend = 15 * time.Second; ; {
		got, err := c.Pull(ctx, p)
		if err != nil || got.Code == wire.Success {
			return got, err
		}
		if got.Code != wire.PullNotFound && got.Code != wire.PullRetryImmediately {
			return got, fmt.Errorf("pull of %s: %v", p.Topic, got.Frame)
		}
		p.Offset = got.NextBeginOffset
	}
}

// newGroups sends the first pulls of 100 groups at once, every second.
func newGroups(t *testing.T, o neighborOrder, begin func() context.Context) string {
	topic, c := o.newTopic(t, 1), wire.Dial(t, o.Broker)
	c.MustSend(t, wire.Send{Topic: topic, Body: filler(1)})
	waves := repeat(begin(), time.Second, func(wave int) {
		together(t, scaled(100), func(i int) error {
			_, err := pullNext(t.Context(), c, wire.Pull{Group: fmt.Sprint(topic, "_", wave, "_", i), Topic: topic})
			return err
		})
	})
	return fmt.Sprintf("created %d groups", waves*scaled(100))
}

// largeMessages sends and consumes 20 messages a second.
func largeMessages(t *testing.T, o neighborOrder, begin func() context.Context) string {
	topic, body := o.newTopic(t, 1), filler(4<<20)
	producer, consumer := wire.Dial(t, o.Broker), wire.Dial(t, o.Broker)
	consumer.MustPull(t, wire.Pull{Group: topic, Topic: topic})
	sent := repeat(begin(), 50*time.Millisecond, func(n int) {
		producer.MustSend(t, wire.Send{Topic: topic, Body: body})
		require.Value(pullNext(t.Context(), consumer, wire.Pull{Group: topic, Topic: topic, Offset: int64(n)}))(t)
	})
	return fmt.Sprintf("sent and consumed %d messages", sent)
}

// reconnecting connects all clients at once, each with a full handshake and one request. As real clients do, they try again
// if the server drops them.
func reconnecting(t *testing.T, o neighborOrder, begin func() context.Context) string {
	request := prepare(wire.GetMaxOffset, wire.Fields("topic=%s queueId=0", o.newTopic(t, 1)), nil)
	connect := func(ctx context.Context) error {
		nc, err := (&tls.Dialer{Config: clientTLS}).DialContext(ctx, "tcp", o.Broker)
		if err != nil {
			return err
		}
		t.Cleanup(func() { _ = nc.Close() })
		defer context.AfterFunc(ctx, func() { _ = nc.Close() })()
		if _, err := nc.Write(request.frame); err != nil {
			return err
		}
		_, _, err = nextReply(bufio.NewReader(nc))
		return err
	}
	var inWindow atomic.Int64
	window := begin()
	patience, cancel := context.WithTimeout(t.Context(), steadyPatience)
	defer cancel()
	took := timed(func() {
		together(t, scaled(2000), func(int) error {
			for err := connect(patience); err != nil; err = connect(patience) {
				if patience.Err() != nil {
					return err
				}
				time.Sleep(time.Second)
			}
			if window.Err() == nil {
				inWindow.Add(1)
			}
			return nil
		})
	})
	return fmt.Sprintf("%d clients connected in %.1f s, %d of them in the window", scaled(2000), took.Seconds(), inWindow.Load())
}

// peakAfter is the part of the window before the peak is due. A server loads the timers in this time.
const peakAfter = 4 * time.Second

// timerPeak has a million timers come due early in a second, so that most of the victim's timers of that second are behind them.
// RocketMQ gets a tenth as many by default, as in TestTimerBurst, because a million take it about a minute in each round.
func timerPeak(t *testing.T, o neighborOrder, begin func() context.Context) string {
	total := scaled(envInt("WHEELMQ_BENCH_BURST_OURS", 1_000_000))
	if o.Kind == peer.Real {
		total = scaled(envInt("WHEELMQ_BENCH_BURST_PEER", 100_000))
	}
	const lead = shortSettle + shortWarmUp + peakAfter
	topic, c := o.newTopic(t, conns), wire.Dial(t, o.Broker)
	tenth := storeTimers(t, o.Broker, topic, total/10, time.Now().Add(time.Hour))
	due := time.Now().Add(15*tenth + lead + 2*time.Second).Truncate(time.Second).Add(100 * time.Millisecond)
	storeTimers(t, o.Broker, topic, total, due)
	time.Sleep(time.Until(due.Add(-lead)))
	window := begin()
	ahead := time.Until(due)
	require.True(t, ahead > 0, "sending took until the timers were due")
	<-window.Done()
	delivered := c.Stored(t, topic, conns)
	awaitStored(t, c, topic, total, 50*time.Millisecond)
	require.True(t, delivered > 0, "no timer was delivered in the window")
	return fmt.Sprintf("%d timers were due after %.1f s, and %d were delivered in the window", total, ahead.Seconds(), delivered)
}

func storeTimers(t *testing.T, broker, topic string, total int, due time.Time) time.Duration {
	return flood(t, broker, total, func(queue int) prepared { return timers(topic, queue, 128, func(int) int64 { return due.UnixMilli() }) })
}

const pendingTopic = "Pending"

func storePending(t *testing.T, c *contender) {
	c.createTopic(t, pendingTopic, conns)
	first := time.Now().Add(24 * time.Hour).UnixMilli()
	sendTimers(t, c.target, pendingTopic, scaled(400_000), 128, func(n int) int64 { return first + int64(n)*50 })
	awaitTakenIn(t, c.target)
}

// bulkJobs reschedules all timers of a topic without a rate limit, again and again.
func bulkJobs(t *testing.T, o neighborOrder, begin func() context.Context) string {
	var job struct {
		ID, Changed  int
		State, Error string
	}
	call := func(method, path, body string) {
		status, text := peer.HTTP(t, method, o.HTTP+"/admin/jobs"+path, body)
		require.AtMost(t, status, http.StatusAccepted, "%s", text)
		require.NoError(t, json.Unmarshal([]byte(text), &job))
		require.Equal(t, job.Error, "")
	}
	start := func() {
		call(http.MethodPost, "", fmt.Sprintf(`{"action":"reschedule","topic":%q,"shiftMs":3600000}`, pendingTopic))
	}
	poll := func() {
		time.Sleep(50 * time.Millisecond)
		call(http.MethodGet, fmt.Sprint("/", job.ID), "")
	}
	// A job first scans the timers, including those that earlier rounds have replaced, which can outlast the window.
	start()
	for job.State == "running" && job.Changed == 0 {
		poll()
	}
	window, changed := begin(), 0
	poll()
	repeat(window, time.Millisecond, func(int) {
		if job.State != "running" {
			start()
		}
		for counted := job.Changed; job.State == "running"; {
			poll()
			if window.Err() == nil {
				changed, counted = changed+job.Changed-counted, job.Changed
			}
		}
	})
	require.True(t, changed > 0, "no timer was rescheduled in the window")
	return fmt.Sprintf("rescheduled %d timers in the window", changed)
}

const scrapedTopics, scrapedQueues, scrapedGroup = 10_000, 4, "Scraped"

func startScraped(t *testing.T, kind string) *contender {
	home := homeWithTopics(t, scaled(scrapedTopics), scrapedQueues)
	port := require.Value(peer.FreePort())(t)
	var conf map[string]string
	if kind == peer.Real {
		conf = map[string]string{
			"metricsExporterType": "PROM", "metricsPromExporterHost": peer.Loopback, "metricsPromExporterPort": fmt.Sprint(port),
			"mappedFileSizeConsumeQueue": "60000", // the read-ahead of so many files of the default size would fill the memory
		}
	}
	c := contenderOf(peer.StartForBenchmarkIn(t, kind, home, conf))
	c.metrics = cmp.Or(c.metrics, peer.Address(port))
	return c
}

// writeScrapedQueues leaves one uncommitted message in each queue.
func writeScrapedQueues(t *testing.T, c *contender) {
	m := &manyQueues{t: t, target: c.target, topics: scaled(scrapedTopics), queues: scrapedQueues}
	var files syscall.Rlimit
	require.NoError(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files))
	if c.kind == peer.Real && files.Max < uint64(m.topics*(m.queues+1)) {
		m.queues = 1
		fmt.Printf("RocketMQ gets only %d written queues, because each needs one of the %d file descriptors\n", m.topics, files.Max)
	}
	c.admin(t).MustPull(t, wire.Pull{Group: scrapedGroup, Topic: "Many0"})
	m.write()
	// The pulls commit offset 0 and subscribe the group, without which RocketMQ reports no lag.
	m.requestAll(m.topics*m.queues, wire.PullMessage, nil, func(i int) []byte {
		return pullFields(nil, scrapedGroup, fmt.Sprint("Many", i/m.queues), i%m.queues, 0)
	})
	syscall.Sync()
}

// scraping fetches the metrics once a second.
func scraping(t *testing.T, o neighborOrder, begin func() context.Context) string {
	var text string
	var longest time.Duration
	scrapes := repeat(begin(), time.Second, func(int) { longest = max(longest, timed(func() { text = peer.Get(t, o.HTTP+"/metrics") })) })
	series := strings.Count(text, `consumer_group="`+scrapedGroup)
	require.True(t, series > 0, "the metrics do not mention the group")
	return fmt.Sprintf("%d scrapes with %d series of the group; the longest took %.2f s", scrapes, series, longest.Seconds())
}
