package node_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/broker/bulk"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/headers"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// steppedWall is a wall clock that only a test steps. It ignores the machine's, which a hypervisor may set many times a second.
type steppedWall struct{ ahead atomic.Int64 }

var wallOrigin = time.Now()

func (w *steppedWall) at(monotonic time.Time) time.Time {
	return wallOrigin.Add(monotonic.Sub(wallOrigin) + time.Duration(w.ahead.Load()))
}

func (w *steppedWall) now() time.Time { return w.at(time.Now()) }

func (w *steppedWall) millis() int64 { return w.now().UnixMilli() }

// wallClient uses a server as a client does whose clock is the server's wall clock.
type wallClient struct {
	*member
	wall *steppedWall
	sent int
}

// wantWithin fails unless a time lies between an earlier reading of the wall clock and the present one.
func (c *wallClient) wantWithin(what string, got, since int64) {
	c.t.Helper()
	const rounding = 2
	require.AtLeast(c.t, got, since-rounding, "%s, by the wall clock", what)
	require.AtMost(c.t, got, c.wall.millis()+rounding, "%s, by the wall clock", what)
}

func (c *wallClient) call(code int32, body string, fields ...string) *remoting.Command {
	c.t.Helper()
	conn := dial(c.t, c.BrokerAddr())
	defer conn.Close()
	return require.Value(conn.Call(await.Deadline(c.t), code, headers.Fields(fields...), []byte(body)))(c.t)
}

func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

// send stores a message with a new key, which is also its body and its ID.
func (c *wallClient) send(topic string, properties ...string) (key string, reply *remoting.Command) {
	c.t.Helper()
	c.sent++
	key = fmt.Sprint("key", c.sent)
	props := fmt.Sprintf("KEYS\x01%s\x02UNIQ_KEY\x01%s\x02", key, key)
	for _, p := range properties {
		props += strings.Replace(p, "=", "\x01", 1) + "\x02"
	}
	return key, c.call(remoting.SendMessageV2, key,
		"a", "P", "b", topic, "c", "TBW102", "d", "1", "e", "0", "f", "0", "g", "1", "h", "0", "i", props, "j", "0")
}

// stored waits until a topic has the message with a key.
func (c *wallClient) stored(topic, key string) (found control.Message) {
	c.t.Helper()
	await.Until(c.t, key+" in "+topic, func() bool {
		messages, _ := c.Control().Messages(topic)
		for _, m := range messages {
			if m.Keys == key {
				found = m
			}
		}
		return found.Keys != ""
	})
	return found
}

func (c *wallClient) searches() {
	since := c.wall.millis()
	key, sent := c.send("Plain")
	c.wantWithin("the store timestamp", c.stored("Plain", key).StoreMs, since)
	from, to := fmt.Sprint(since), fmt.Sprint(c.wall.millis())
	found := c.call(remoting.SearchOffsetByTimestamp, "", "topic", "Plain", "queueId", "0", "timestamp", from)
	got, want := number(fieldOf(found, "offset")), number(fieldOf(sent, "queueOffset"))
	require.AtMost(c.t, got, want, "a search by time skips an offset")
	c.call(remoting.QueryMessage, "", "topic", "Plain", "key", key, "maxNum", "1", "beginTimestamp", from, "endTimestamp", to)
}

// pops takes a message for a short time, which must neither end early nor last for the length of a step.
func (c *wallClient) pops(order bool) {
	const invisibleMs = 150
	topic := fmt.Sprint("Pop", c.sent)
	c.send(topic)
	began, since := time.Now(), c.wall.millis()
	pop := func(invisibleMs int) *remoting.Command {
		return c.call(remoting.PopMessage, "", "consumerGroup", topic, "topic", topic, "queueId", "-1", "maxMsgNums", "1",
			"invisibleTime", fmt.Sprint(invisibleMs), "pollTime", "25000", "bornTime", fmt.Sprint(time.Now().UnixMilli()),
			"initMode", "0", "order", fmt.Sprint(order))
	}
	first := pop(60_000)
	c.wantWithin("the pop time", number(fieldOf(first, "popTime")), since)
	handle := fmt.Sprintf("0 %s 60000 %s 0 broker-a 0 0", fieldOf(first, "popTime"), fieldOf(first, "reviveQid"))
	changed := c.call(remoting.ChangeMessageInvisibleTime, "", "consumerGroup", topic, "topic", topic, "queueId", "0",
		"extraInfo", handle, "offset", "0", "invisibleTime", fmt.Sprint(invisibleMs))
	c.wantWithin("the end of the invisible time",
		number(fieldOf(changed, "popTime"))+number(fieldOf(changed, "invisibleTime"))-invisibleMs, since)
	pop(invisibleMs)
	pop(60_000)
	require.AtLeast(c.t, time.Since(began), 2*(invisibleMs-1)*time.Millisecond, "two invisible times")
}

// delays sends a relative and an absolute delay, which consumers must see with their wall times.
func (c *wallClient) delays() {
	const delayMs = 100
	since := c.wall.millis()
	relative, _ := c.send("Due", fmt.Sprint("TIMER_DELAY_MS=", delayMs))
	absolute, _ := c.send("Due", fmt.Sprint("TIMER_DELIVER_MS=", since+delayMs))
	for _, key := range []string{relative, absolute} {
		m := c.stored("Due", key)
		c.wantWithin("TIMER_DELIVER_MS", number(m.Properties[message.PropertyTimerDeliverMs]), since+delayMs)
		c.wantWithin("the timestamp of a delayed message", m.StoreMs, since+delayMs)
	}
}

// farDelay is a message that waits for an hour, whatever happens to the wall clock.
type farDelay struct {
	key, recallHandle string
	before, after     time.Time // of the send, on the machine's monotonic clock
}

func (c *wallClient) sendFar(property string) farDelay {
	far := farDelay{before: time.Now()}
	key, reply := c.send("Far", property)
	far.key, far.recallHandle, far.after = key, fieldOf(reply, "recallHandle"), time.Now()
	return far
}

// dueOf returns the listed due time, which must be an hour after the send.
func (c *wallClient) dueOf(far farDelay) int64 {
	c.t.Helper()
	const slack = 150 // a restart or a slave's clock may differ by less than a step
	from, to := c.wall.at(far.before).Add(time.Hour).UnixMilli()-slack, c.wall.at(far.after).Add(time.Hour).UnixMilli()+slack
	var page control.PendingPage
	await.Until(c.t, far.key+" to be listed an hour after its send", func() bool {
		page, _ = c.Control().ListPending(c.t.Context(), control.PendingFilter{Limit: 1, Key: far.key, FromMs: from, ToMs: to})
		return len(page.Pending) == 1
	})
	due := page.Pending[0].DueMs
	preview, err := c.Control().Preview(c.t.Context(), control.Change{
		Action: bulk.Cancel, Selection: control.Selection{Key: far.key, FromMs: due, ToMs: due + 1},
	})
	require.NoError(c.t, err, preview)
	require.Equal(c.t, preview.Messages, 1, "%s: %+v", far.key, preview)
	return due
}

// cancels removes a relative delay by its recall handle or by the time that the listing shows.
func (c *wallClient) cancels(far farDelay, byHandle bool) {
	if byHandle {
		c.call(remoting.RecallMessage, "", "producerGroup", "P", "topic", "Far", "recallHandle", far.recallHandle)
	} else {
		c.send("Far", "TIMER_DEL_UNIQKEY="+far.key, fmt.Sprint("TIMER_DELIVER_MS=", c.dueOf(far)))
	}
	page := require.Value(c.Control().ListPending(c.t.Context(), control.PendingFilter{Limit: 1, Key: far.key}))(c.t)
	require.Equal(c.t, len(page.Pending), 0, "%s after a cancel (by handle: %v)", far.key, byHandle)
}

func startWallClient(t *testing.T, wall *steppedWall, set ...string) *wallClient {
	set = append(set, "messageDelayLevel=1h", "recallMessageEnable=true")
	return &wallClient{member: startMemberWith(t, wall.now, set...), wall: wall}
}

// Steps of up to ten days are longer than the longest delay and than the retention.
func TestWallClockSteps_ClientsSeeWallTime(t *testing.T) {
	t.Parallel()
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, 2))
			c := startWallClient(t, new(steppedWall))
			level, timer := c.sendFar("DELAY=1"), c.sendFar("TIMER_DELAY_SEC=3600")
			for round := range 6 {
				steps := []time.Duration{20 * time.Second, 2 * time.Hour, 240 * time.Hour}
				step := steps[random.IntN(len(steps))] * time.Duration(1-2*random.IntN(2))
				t.Log("step", step)
				c.wall.ahead.Add(int64(step))
				switch random.IntN(4) {
				case 0:
					c.stop()
					c.start()
				case 1:
					c.Crash()
					c.start()
				}
				c.searches()
				c.pops(round%2 == 0)
				c.delays()
				c.dueOf(level)
				c.cancels(timer, random.IntN(2) == 0)
				level, timer = c.sendFar("DELAY=1"), c.sendFar("TIMER_DELAY_SEC=3600")
			}
			assert.Len(t, c.bodiesOf("Far"), 0, "messages came early")
			assert.Len(t, c.bodiesOf("Due"), 12, "this many of 12 short delays were delivered")
		})
	}
}

func TestWallClockSteps_SlaveTakesOver(t *testing.T) {
	for _, step := range []time.Duration{2 * time.Hour, -2 * time.Hour} {
		t.Run(step.String(), func(t *testing.T) {
			t.Parallel()
			wall := new(steppedWall)
			master := startWallClient(t, wall)
			slave := startWallClient(t, wall, "brokerRole=SLAVE", "brokerId=1", "namesrvAddr="+master.NameServerAddr())
			slave.sent = 1000
			early := master.sendFar("DELAY=1")
			master.delays()
			slave.awaitFollowing(master.member)
			wall.ahead.Add(int64(step))
			level, timer := master.sendFar("DELAY=1"), master.sendFar("TIMER_DELAY_SEC=3600")
			master.delays()
			slave.awaitFollowing(master.member)
			require.NoError(t, slave.promote(false))
			slave.awaitWritable()
			for _, far := range []farDelay{early, level, timer} {
				slave.dueOf(far)
			}
			slave.searches()
			slave.pops(false)
			slave.delays()
			assert.Len(t, slave.bodiesOf("Due"), 6, "this many of 6 short delays were delivered")
		})
	}
}

func TestWallClockSteps_SeriesEndsAtAWallTime(t *testing.T) {
	for _, step := range []time.Duration{240 * time.Hour, -240 * time.Hour} {
		t.Run(step.String(), func(t *testing.T) {
			t.Parallel()
			c := startWallClient(t, new(steppedWall))
			c.wall.ahead.Add(int64(step))
			since := c.wall.millis()
			c.send("Runs", "WMQ_TIMER_KEY=report", "WMQ_REPEAT=@every 1h", fmt.Sprint("WMQ_REPEAT_UNTIL=", c.wall.millis()+90*60_000))
			series := require.Value(c.Control().NamedTimer(t.Context(), "Runs", "report"))(t)
			c.wantWithin("the next run less an hour", series.Due.Add(-time.Hour).UnixMilli(), since)
			_, err := c.Control().ChangeNamed(t.Context(), "Runs", "report",
				control.NamedChange{Until: new(c.wall.now().Add(30 * time.Minute))})
			require.ErrorContains(t, err, "before its next run")
		})
	}
}

// TestWallClockSteps_ChangeNoDelay steps the wall clock of an instance with a pending delayed
// message, while it runs and once more over a restart.
func TestWallClockSteps_ChangeNoDelay(t *testing.T) {
	t.Parallel()
	for name, step := range map[string]time.Duration{
		"ten minutes ahead": 10 * time.Minute, "ten minutes back": -10 * time.Minute, "a day ahead": 24 * time.Hour, "a day back": -24 * time.Hour,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			wall := new(steppedWall)
			m := startMemberWith(t, wall.now, "messageDelayLevel=2s 4s")
			began := time.Now()
			m.sendWith("T", "short", "DELAY=1")
			m.sendWith("T", "long", "DELAY=2")

			// The limit of each wait is far from any delay and nearer than any step.
			wall.ahead.Store(int64(step))
			m.awaitBodies("short")
			assert.AtLeast(t, time.Since(began), 2*time.Second, "a delay of 2 s ended after")
			m.stop()

			wall.ahead.Store(2 * int64(step))
			m.start()
			m.awaitBodies("short", "long")
			assert.AtLeast(t, time.Since(began), 4*time.Second, "a delay of 4 s ended after")
		})
	}
}
