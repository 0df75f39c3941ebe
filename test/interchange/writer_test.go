package interchange

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// delays are the delay levels of every server here. The first are over while one server stops
// and the other starts, the last are not.
var delays = []time.Duration{4 * time.Second, 20 * time.Second, 45 * time.Second, 60 * time.Second, 80 * time.Second}

// sizes make a store roll its files after a few hundred messages.
var sizes = map[string]string{
	"mappedFileSizeCommitLog": "262144", "mappedFileSizeConsumeQueue": "2000",
	"maxHashSlotNum": "1000", "maxIndexNum": "4000",
}

func configuration() map[string]string {
	conf := map[string]string{"maxMessageSize": "65536", "messageDelayLevel": delayLevels()}
	maps.Copy(conf, sizes)
	return conf
}

func delayLevels() string {
	items := lists.Map(delays, func(d time.Duration) string { return strconv.Itoa(int(d.Seconds())) + "s" })
	return strings.Join(items, " ")
}

// limit is for failures only: a JVM on a busy machine starts slowly.
var limit = await.Scaled(180 * time.Second)

// patience bounds what a server does within seconds.
var patience = await.Patience

var (
	named  = []string{"Orders", "Payments", "Audit", again}
	queues = []queue{
		{"Orders", 0}, {"Orders", 1}, {"Orders", 2}, {"Payments", 0}, {"Payments", 1}, {"Audit", 0},
		{retryTopic, 0}, {deadTopic, 0}, {again, 0},
	}
	positions = []position{
		{group, queue{"Orders", 0}}, {group, queue{"Orders", 2}}, {group, queue{"Audit", 0}},
		{"Other", queue{"Orders", 0}}, {"Other", queue{"Payments", 1}},
	}
)

const (
	group      = "Shipping"
	retryTopic = "%RETRY%" + group
	deadTopic  = "%DLQ%" + group
	dropped    = "Dropped"
	again      = "Again"
)

// writer fills a server's store with a bit of everything.
type writer struct {
	server *peer.Target
	c      *wire.Conn
	sent   int
	keyed  []keyed // some of what was sent
}

func newWriter(t *testing.T, server *peer.Target) *writer {
	t.Helper()
	return &writer{server: server, c: wire.Dial(t, server.BrokerAddr)}
}

// end kills or stops the server.
func (w *writer) end(kill bool) {
	if kill {
		w.server.Kill()
	} else {
		w.server.Stop()
	}
}

// createTopics makes the topics, the group and its retry topic.
func (w *writer) createTopics(t *testing.T) {
	t.Helper()
	w.c.MustCreateTopic(t, "Orders", 3)
	w.c.MustCreateTopic(t, "Payments", 2)
	w.c.MustCreateTopic(t, "Audit", 1)
	wire.Introduce(t, w.server.BrokerAddr, group, "Orders")
	wire.Introduce(t, w.server.BrokerAddr, "Other", "Orders")
	w.c.MustCall(t, updateGroup, nil, []byte(`{"groupName":"Slow","consumeEnable":true,"consumeFromMinEnable":false,"consumeBroadcastEnable":false,`+
		`"retryQueueNums":2,"retryMaxTimes":3,"brokerId":0,"whichBrokerWhenConsumeSlowly":1,"notifyConsumerIdsChangedEnable":true,"consumeTimeoutMinute":7,"attributes":{}}`))
}

// plain sends n messages of a few kilobytes to every queue in turn, and a batch.
func (w *writer) plain(t *testing.T, n int) {
	t.Helper()
	for range n {
		q := queues[w.sent%6]
		key := fmt.Sprintf("key-%d", w.sent)
		sent := w.c.MustSend(t, wire.Send{
			Topic: q.topic, QueueID: q.id, Flag: w.sent, Body: w.body(),
			Properties: wire.Properties("UNIQ_KEY", fmt.Sprintf("%032X", w.sent), "KEYS", key+" order", "TAGS", "Tag"+strconv.Itoa(w.sent%3), "user", "ü"),
		})
		if w.sent%40 == 0 {
			w.keyed = append(w.keyed, keyed{q.topic, key, sent.CommitLogOffset})
		}
		w.sent++
	}
	w.c.SendBatch(t, wire.Send{Topic: "Audit"},
		wire.BatchItem{Body: []byte("batch 1"), Properties: wire.Properties("TAGS", "B")},
		wire.BatchItem{Body: []byte("batch 2"), Properties: wire.Properties("k", "v")}).Must(t)
}

func (w *writer) body() []byte {
	return fmt.Appendf(nil, "message %d of %s %s", w.sent, w.server.Kind, strings.Repeat("x", 500+w.sent%40*60))
}

// drop sends to two topics, deletes them, and makes one of them anew.
func (w *writer) drop(t *testing.T) {
	t.Helper()
	for _, topic := range []string{dropped, again} {
		w.c.MustCreateTopic(t, topic, 1)
		from := w.c.MaxOffset(t, topic, 0)
		for range 5 {
			w.c.MustSend(t, wire.Send{Topic: topic, Body: []byte("first life")})
		}
		w.c.Settle(t, topic, 0, from+5)
		w.c.Call(t, deleteTopicInBroker, map[string]string{"topic": topic}, nil).Must(t)
	}
	w.c.MustCreateTopic(t, again, 1)
	w.c.MustSend(t, wire.Send{Topic: again, Body: []byte("second life")})
	w.c.Settle(t, again, 0, 1)
}

// consume commits offsets, sends one message back for a retry and one to the dead letters, and
// waits until all of it has reached its queues and files.
func (w *writer) consume(t *testing.T) {
	t.Helper()
	retries, dead := w.c.MaxOffset(t, retryTopic, 0), w.c.MaxOffset(t, deadTopic, 0)
	first := w.c.MustPull(t, wire.Pull{Group: group, Topic: "Orders", QueueID: 0, MaxMsgNums: 2}).Messages
	for i, level := range []int{1, -1} {
		w.c.SendBack(t, group, "Orders", first[i].CommitLogOffset, level).Must(t)
	}
	want := make(map[position]int64)
	for i, p := range positions {
		want[p] = w.c.MaxOffset(t, p.topic, p.id) - int64(i)
		w.c.Commit(t, p.group, p.topic, p.id, want[p]).Must(t)
	}
	suite.Eventually(t, patience, "the retry is delivered", func() bool { return w.c.MaxOffset(t, retryTopic, 0) == retries+1 })
	suite.Eventually(t, patience, "the dead letter is stored", func() bool { return w.c.MaxOffset(t, deadTopic, 0) == dead+1 })
	suite.Eventually(t, patience, "consumer offsets are saved", func() bool {
		saved := savedOffsets[map[string]float64](t, w.server.StoreDir, "consumerOffset.json")
		for p, offset := range want {
			if saved[p.topic+"@"+p.group][strconv.Itoa(p.id)] != float64(offset) {
				return false
			}
		}
		return true
	})
	w.delivered(t)
}

// delivered waits until every delay level has been delivered to its end, and its offset saved.
func (w *writer) delivered(t *testing.T) {
	t.Helper()
	suite.Eventually(t, patience, "delay offsets are saved", func() bool {
		saved := savedOffsets[float64](t, w.server.StoreDir, "delayOffset.json")
		for i := range delays {
			if saved[strconv.Itoa(i+1)] != float64(w.c.MaxOffset(t, wire.ScheduleTopic, i)) {
				return false
			}
		}
		return true
	})
}

// pending sends n messages of every delay level up to the highest, which must not come before
// their time, and returns their bodies with their levels.
func (w *writer) pending(t *testing.T, n, highest int) map[string]int {
	t.Helper()
	sent := make(map[string]int)
	for level := highest; level > 0; level-- {
		for i := range n {
			q := queues[(level+i)%6]
			body := fmt.Sprintf("pending %d-%d of %s, message %d", level, i, w.server.Kind, w.sent)
			w.c.MustSend(t, wire.Send{Topic: q.topic, QueueID: q.id, Body: []byte(body), Properties: wire.Properties(
				"UNIQ_KEY", fmt.Sprintf("%032X", w.sent), "DELAY", strconv.Itoa(level), "TAGS", "Late")})
			sent[body] = level
			w.sent++
		}
	}
	return sent
}

// bareKey is a number as a key without quotes, as the real broker writes it.
var bareKey = regexp.MustCompile(`([{,]\s*)(\d+)\s*:`)

// savedOffsets reads the table of an offset file.
func savedOffsets[V any](t *testing.T, store, name string) map[string]V {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(store, "config", name))
	if os.IsNotExist(err) {
		return nil
	}
	require.NoError(t, err)
	var file struct{ OffsetTable map[string]V }
	// Half written at this moment, or not what was expected: the caller asks again.
	_ = json.Unmarshal(bareKey.ReplaceAll(b, []byte(`$1"$2":`)), &file)
	return file.OffsetTable
}
