package broker_test

import (
	"encoding/json"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/disk/history"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

// historyStartMs is a whole hour.
const historyStartMs = startMs / 3_600_000 * 3_600_000

var (
	ofCluster = history.Key{Kind: history.Cluster}
	ofT       = history.Key{Kind: history.Topic, Name: "T"}
	ofG       = history.Key{Kind: history.Group, Name: "G"}
)

// newHistoryLab returns a lab that is not open, and takes no sample by itself.
func newHistoryLab(t *testing.T) *lab {
	l := newLab(t)
	l.wireClock = clock.NewVirtual(startMs)
	return l
}

func openHistoryLab(t *testing.T) *lab {
	l := newHistoryLab(t)
	l.config.StorePathRootDir = t.TempDir()
	l.open(historyStartMs)
	rig.Cleanup(t, l.close)
	return l
}

func parallelHistoryLab(t *testing.T) *lab {
	t.Parallel()
	return openHistoryLab(t)
}

// leaveUnread sends messages to T, and puts the group G before the first.
func (l *lab) leaveUnread(bodies ...string) {
	l.sendAll("T", bodies...)
	l.mustEditGroup("G")
	l.commit("G", "T", 0)
}

func (l *lab) turnWireClock(ms int64) { l.wireClock.(*clock.Virtual).Set(l.wireClock.NowMillis() + ms) }

// passMinutes takes a sample after each minute.
func (l *lab) passMinutes(n int) {
	for range n {
		l.advance(time.Minute)
		l.broker.SampleHistory(60_000)
	}
}

func (l *lab) hourOf(key history.Key) history.History {
	q, _ := history.Last("hour", key, l.broker.NowMillis())
	return require.Value(l.broker.ReadHistory(q))(l.t)
}

// lastMinute returns the newest point, with its rates per minute.
func (l *lab) lastMinute(key history.Key) history.Point {
	l.t.Helper()
	points := l.hourOf(key).Points
	require.NotEqual(l.t, len(points), 0, "%v has no history", key)
	p := points[len(points)-1]
	p.In, p.Out = math.Round(60*p.In), math.Round(60*p.Out)
	p.AtMs, p.DiskRatio = 0, 0
	return p
}

// progressOfG returns the answer from which commands and pages take the standing of G and the owners of its queues.
func (l *lab) progressOfG() (standing history.Standing, body string) {
	l.t.Helper()
	body = string(l.request(remoting.GetConsumeStats, &remoting.GetConsumeStatsRequest{ConsumerGroup: "G", Waiting: true}).Body)
	_, member, _ := strings.Cut(body, `"standing":`)
	err := json.NewDecoder(strings.NewReader(member)).Decode(&standing)
	require.NoError(l.t, err, body)
	return standing, body
}

func TestHistory_HasTheFiguresOfTheBrokerATopicAndAGroup(t *testing.T) {
	l := parallelHistoryLab(t)
	l.sendAll("T", "a", "b", "c", "d", "e")
	size := l.broker.Store().MaxCommitLogOffset()
	l.send("T", 0, "in two hours", 18)
	m := l.passively("G", "T")
	m.pull("T", 0, 0, 0)
	l.commit("G", "T", 2)
	l.passMinutes(1)
	for key, want := range map[history.Key]history.Point{
		ofCluster: {In: 6, Out: 2, Lag: 3, Pending: 1, DiskBytes: l.broker.Store().MaxCommitLogOffset()},
		ofT:       {In: 5, Out: 2, Lag: 3, Pending: 1, DiskBytes: size},
		ofG:       {In: 5, Out: 2, Lag: 3, Pending: 1, LateMs: 60_000},
	} {
		assert.Equal(t, l.lastMinute(key), want, key)
	}
	l.commit("G", "T", 5)
	l.passMinutes(1)
	assert.Equal(t, l.lastMinute(ofG), history.Point{Out: 3, Pending: 1})
	l.passMinutes(1)
	assert.Equal(t, l.lastMinute(ofG), history.Point{Pending: 1}, "a quiet minute")
	_, err := os.Stat(filepath.Join(l.config.StorePathRootDir, history.Dir))
	assert.ErrorIs(t, err, fs.ErrNotExist, "a broker in memory has written to the disk")
}

func TestHistory_OutlivesARestartAndAKill(t *testing.T) {
	t.Parallel()
	l := newHistoryLab(t)
	l.disk, l.config.StorePathRootDir = nil, t.TempDir()
	l.open(historyStartMs)
	rig.Cleanup(t, l.close)
	l.leaveUnread("a", "b")
	l.passMinutes(1)
	l.send("T", 0, "c", 0)
	l.advance(20 * time.Second)
	l.turnWireClock(1000)
	l.close() // takes a last sample
	l.open(0)
	l.clock.Set(historyStartMs + 240_000)
	l.send("T", 0, "d", 0)
	l.commit("G", "T", 2) // the oldest message is younger than the lag
	l.passMinutes(1)
	l.broker.Kill()
	l.passMinutes(1)
	l.restart()
	l.clock.Set(historyStartMs + 360_000)
	minutes := lists.Map(l.hourOf(ofT).Points, func(p history.Point) int64 { return (p.AtMs - historyStartMs) / 60_000 })
	assert.EqualSlices(t, minutes, []int64{0, 1, 4}, "the recorded minutes")
	assert.Equal(t, l.lastMinute(ofT).In, 1, "only the message after the restart")
	standing, _ := l.progressOfG()
	assert.Equal(t, standing.SinceMs, historyStartMs, "behind since %d ms after the start", standing.SinceMs-historyStartMs)
	snapshot := require.Value(l.broker.Snapshot())(t)
	defer snapshot.Close()
	var backup strings.Builder
	require.NoError(t, snapshot.Send(&backup, nil), "the backup fails, or has the history")
	assert.False(t, strings.Contains(backup.String(), history.Dir+"/"), "the backup fails, or has the history")
}

func TestHistory_SamplesByItself(t *testing.T) {
	l := parallelHistoryLab(t)
	l.sendAll("T", "a")
	await.Until(t, "a sample", func() bool {
		l.turnWireClock(history.SampleMs)
		return len(l.hourOf(ofT).Points) > 0
	})
}

func TestHistory_OfADeletedTopicOrGroupIsGone(t *testing.T) {
	l := parallelHistoryLab(t)
	for round := range 2 {
		l.leaveUnread([]string{"a", "b", "c"}[round:]...)
		l.passMinutes(1)
		for _, key := range []history.Key{ofT, ofG} {
			assert.Equal(t, (l.hourOf(key).Points[0].Lag == 0), (round == 1), round)
			assert.Equal(t, l.lastMinute(key).In, float64(3-round), round)
		}
		l.removeGroup("G", true)
		l.removeTopic("T")
	}
}

func TestHistory_ASlaveKeepsItsOwnForAFailover(t *testing.T) {
	t.Parallel()
	master, slave := newHistoryLab(t), newHistoryLab(t)
	p := pairOf(t, master, slave)
	master.leaveUnread("a")
	p.sync()
	slave.passMinutes(1)
	master.sendAll("T", "b", "c", "d")
	master.commit("G", "T", 2)
	p.sync()
	slave.passMinutes(1)
	var in, out, lag float64
	for _, point := range p.failover().hourOf(ofG).Points {
		in, out = max(in, point.In), max(out, point.Out)
		lag = float64(point.Lag)
	}
	assert.EqualSlices(t, []float64{math.Round(60 * in), math.Round(60 * out), lag}, []float64{3, 2, 2}, "in, out and lag")
}

func TestHistory_FlagsOnlyAGroupThatShouldMove(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		model   string
		prepare func(*lab, *member)
		flagged bool
	}{
		"holds its messages": {client.Clustering, func(_ *lab, m *member) { m.pull("T", 0, 0, 0) }, true},
		"paused":             {client.Clustering, func(l *lab, _ *member) { l.mustEditGroup("G", "+paused=true") }, false},
		"its member paused":  {client.Clustering, func(l *lab, m *member) { l.mustEditGroup("G", "+paused.member."+m.clientID+"=true") }, false},
		"paced":              {client.Clustering, func(l *lab, _ *member) { l.mustEditGroup("G", "+max.receive.tps=1") }, false},
		"caught up":          {client.Clustering, func(l *lab, _ *member) { l.commit("G", "T", 2) }, false},
		"broadcasts":         {client.Broadcasting, func(l *lab, _ *member) { l.commit("G", "T", 0) }, false},
		"works on a pop": {client.Clustering, func(l *lab, _ *member) {
			require.Equal(l.t, l.tryPop("G", "T", 2, time.Hour, false).Code, remoting.Success)
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := openHistoryLab(t)
			l.sendAll("T", "a", "b")
			m := l.join("G", client.ConsumePassively, c.model, "*", "T")
			c.prepare(l, m)
			l.passMinutes(3)
			standing, body := l.progressOfG()
			assert.Equal(t, standing.StandsStillMs() > 0, c.flagged, body)
			assert.Equal(t, l.broker.Stillness("G"), standing.Stillness)
			l.commit("G", "T", 1)
			standing, body = l.progressOfG()
			assert.AtMost(t, standing.StandsStillMs(), 0, "after a commit: %s", body)
		})
	}
}

func TestConsumeStats_NameTheOwnerOfAQueue(t *testing.T) {
	l := parallelHistoryLab(t)
	l.sendAll("T", "a")
	first, second := l.passively("G", "T"), l.passively("G", "T")
	want := func(text string, times int) {
		t.Helper()
		_, body := l.progressOfG()
		assert.True(t, strings.Count(body, text) == times, "want %s %d times: %s", text, times, body)
	}
	want(`"owner"`, 0)
	for _, m := range []*member{first, second} {
		m.pull("T", 0, 0, 0)
		want(`"owner":"`+m.clientID+`"`, 1)
	}
	second.leave()
	want(`"owner"`, 0)
	want(`"shared"`, 0)
	l.receive("G", 1, false)
	want(`"shared":true`, 1)
}

func TestHistory_CanBeSwitchedOff(t *testing.T) {
	t.Parallel()
	l := newHistoryLab(t)
	l.disk, l.config.StorePathRootDir = nil, t.TempDir()
	l.config.HistoryMaxSeries = 0
	l.open(historyStartMs)
	l.leaveUnread("a")
	l.passMinutes(2)
	h := l.hourOf(ofT)
	assert.True(t, len(h.Points) <= 0 && h.Unrecorded[0].Cause == history.CauseOff, "%+v", h)
	standing, body := l.progressOfG()
	assert.Equal(t, standing.SinceMs, historyStartMs, "the oldest message still tells since when: %s", body)
	l.mustEditGroup("New")
	reply := l.request(remoting.GetConsumeStats, &remoting.GetConsumeStatsRequest{ConsumerGroup: "New", Topic: "T", Waiting: true})
	assert.Contains(t, string(reply.Body), `"sinceMs":`+strconv.Itoa(historyStartMs), "a group that has not committed")
	l.close()
	assert.ErrorIs(t, rig.Err(os.Stat(filepath.Join(l.config.StorePathRootDir, history.Dir))), fs.ErrNotExist, "history has resumed")
}

// BenchmarkHistory_Sample takes a sample of 1,000 topics of four queues, each with a group that is behind in all of them.
func BenchmarkHistory_Sample(b *testing.B) {
	l := newLab(b)
	l.disk, l.config.StorePathRootDir = nil, b.TempDir()
	l.config.MappedFileSizeConsumeQueue = 2000
	l.open(historyStartMs)
	defer l.close()
	for i := range 1000 {
		name := "T" + strconv.Itoa(i)
		l.setQueues(name, 4, 4)
		l.mustEditGroup(name)
		for id := range int32(4) {
			l.send(name, id, "m", 0)
			l.must(remoting.UpdateConsumerOffset, &remoting.UpdateConsumerOffsetRequest{ConsumerGroup: []byte(name), Topic: []byte(name), QueueID: id})
		}
	}
	b.ReportAllocs()
	for b.Loop() {
		l.broker.SampleHistory(history.SampleMs)
	}
}
