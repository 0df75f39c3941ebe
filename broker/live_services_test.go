package broker_test

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/headers"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// shortMs is the value that a test gives to an interval. It is shorter than any default.
const shortMs = 7

// liveLab is a broker that has not started. Its wire clock moves only by short steps, so no default interval ends.
type liveLab struct {
	*lab
	wire *clock.Virtual
}

// change assembles the broker, changes keys and starts it: an interval that has begun would keep its length.
func (l *liveLab) change(lines ...string) {
	l.t.Helper()
	l.assemble(startMs)
	l.mustConfigure(lines...)
	l.start()
}

func (l *liveLab) shorten(keys ...string) {
	l.t.Helper()
	lines := lists.Map(keys, func(key string) string { return fmt.Sprint(key, "=", shortMs) })
	l.change(lines...)
}

// until ends short intervals until cond holds.
func (l *liveLab) until(what string, cond func() bool) {
	l.t.Helper()
	await.Until(l.t, what, func() bool {
		if at, armed := l.wire.Next(); armed && at <= l.wire.NowMillis()+shortMs {
			l.wire.Set(at)
		}
		return cond()
	})
}

func (l *liveLab) untilSaved(table, text string) {
	l.t.Helper()
	l.until("a save of "+table, func() bool {
		saved, _ := l.disk.ReadFile("config/" + table) // it may not exist yet
		return strings.Contains(strings.Join(strings.Fields(string(saved)), ""), text)
	})
}

// age leaves a first log file that is two hours old.
func (l *liveLab) age() {
	l.t.Helper()
	l.fillLog()
	l.flush()
	l.advance(2 * time.Hour)
}

func (l *liveLab) flush() {
	l.t.Helper()
	require.NoError(l.t, l.broker.Store().Flush())
}

// deletesAfter checks that retention deletes the first log file after a change, on a disk that is half full.
func (l *liveLab) deletesAfter(lines ...string) {
	l.t.Helper()
	l.open(startMs)
	l.age()
	l.halveFreeSpace()
	l.mustConfigure(lines...)
	l.untilDeleted()
}

func (l *liveLab) untilDeleted() {
	l.t.Helper()
	l.until("the deletion of a log file", func() bool { return l.broker.Store().MinCommitLogOffset() > 0 })
}

// halveFreeSpace makes the disk twice as large as its files.
func (l *liveLab) halveFreeSpace() {
	l.disk.SetLimit(math.MaxInt32)
	space, _ := l.disk.Space() // it cannot fail in memory
	l.disk.SetLimit(2 * space.Used)
}

// hourAfter returns the value of deleteWhen for a time after the start.
func hourAfter(d time.Duration) string { return time.UnixMilli(startMs).Add(d).Format("15") }

// refusesPopsBeyond checks that a key limits the pops that wait.
func (l *liveLab) refusesPopsBeyond(key string) {
	l.change(key + "=1")
	l.setQueues("T", 1, 1)
	ext := headers.Of(&remoting.PopMessageRequest{
		ConsumerGroup: []byte("G"), Topic: []byte("T"), MaxMsgNums: 1, InvisibleTime: 60_000, PollTime: 20_000,
	})
	const pops = 4
	c := l.connect("G", 1)
	c.answer = make(chan *remoting.Command, pops)
	defer c.leave()
	for range pops {
		l.serve(c, remoting.LanguageJava, remoting.PopMessage, 1, ext, nil)
	}
	l.until("a refusal", func() bool { return len(c.answer) > 0 })
	require.Equal(l.t, (<-c.answer).Code, remoting.PollingFull)
}

// liveEffects show that the keys which the services follow act. Delay levels, transactions, topics, message size, pop
// thresholds, retry topics and the default mode have tests of their own.
var liveEffects = map[string]func(l *liveLab){
	"flushConsumerOffsetInterval": func(l *liveLab) {
		l.shorten("flushConsumerOffsetInterval")
		l.send("T", 0, "m", 0)
		l.commitOffset(1)
		l.untilSaved("consumerOffset.json", "T@"+pullGroup)
	},
	"flushDelayOffsetInterval": func(l *liveLab) {
		l.shorten("flushDelayOffsetInterval")
		l.send("T", 0, "m", 1)
		l.advance(time.Second)
		l.flush()
		l.untilSaved("delayOffset.json", `"1":1`)
	},
	"channelExpiredTimeout": func(l *liveLab) {
		l.change("channelExpiredTimeout=1")
		l.passively("G", "T")
		l.until("the client's expiry", func() bool {
			return l.request(remoting.GetConsumerListByGroup, &remoting.GetConsumerListByGroupRequest{ConsumerGroup: "G"}).Code != remoting.Success
		})
	},
	"flushIntervalCommitLog": func(l *liveLab) {
		l.shorten("flushIntervalCommitLog")
		l.send("T", 0, "m", 0)
		l.until("a flush", func() bool { return l.broker.Store().FlushedOffset() > 0 })
	},
	"flushCommitLogThoroughInterval": func(l *liveLab) {
		l.config.FlushIntervalCommitLog = shortMs
		l.config.FlushCommitLogThoroughInterval = (24 * time.Hour).Milliseconds()
		l.config.FileReservedTime = 1
		l.shorten("flushCommitLogThoroughInterval")
		l.fillLog()
		l.advance(2 * time.Hour)
		l.until("a checkpoint, which retention needs", func() bool {
			l.broker.Store().DeleteExpired()
			return l.broker.Store().MinCommitLogOffset() > 0
		})
	},
	"syncFlushTimeout": func(l *liveLab) {
		var disk sync.RWMutex
		l.disk.OnSync(func() { disk.RLock(); defer disk.RUnlock() })
		l.config.FlushDiskType = "SYNC_FLUSH"
		l.config.SyncFlushTimeout = 2 * await.Patience.Milliseconds()
		l.wireClock = nil
		l.open(startMs)
		l.send("T", 0, "creates the topic", 0)
		l.restart() // a timeout that is armed keeps its length
		l.mustConfigure("syncFlushTimeout=1")
		disk.Lock()
		defer disk.Unlock()
		require.Equal(l.t, l.trySend("m").Code, remoting.FlushDiskTimeout)
	},
	"maxMsgsNumBatch": func(l *liveLab) {
		l.config.MessageIndexEnable = true
		l.config.MaxHashSlotNum = 100
		l.config.MaxIndexNum = 100
		l.change("maxMsgsNumBatch=2")
		for range 3 {
			l.sendTimer("T", "m", "KEYS", "k")
		}
		found := l.broker.Store().Query(store.KeyQuery{Topic: "T", Key: "k", MaxNum: 10, End: math.MaxInt64})
		defer found.Release()
		l.same(strconv.Itoa(len(found.Records)), "2")
	},
	"fileReservedTime": func(l *liveLab) {
		l.config.DeleteWhen = hourAfter(2 * time.Hour)
		l.deletesAfter("fileReservedTime=1")
	},
	"fileReservedTime of half messages": func(l *liveLab) {
		l.config.TransactionCheckMax = 1000
		l.change("fileReservedTime=1")
		l.produce("P").prepare("T", "m")
		l.advance(2 * time.Hour)
		l.want(message.TopicTransCheckMax, "m")
	},
	"deleteWhen": func(l *liveLab) {
		l.config.FileReservedTime = 1
		l.deletesAfter("deleteWhen=" + hourAfter(2*time.Hour))
	},
	"diskMaxUsedSpaceRatio": func(l *liveLab) {
		l.config.FileReservedTime = 1
		l.deletesAfter("diskMaxUsedSpaceRatio=20")
	},
	"diskSpaceCleanForciblyRatio": func(l *liveLab) { l.deletesAfter("diskSpaceCleanForciblyRatio=20") },
	"cleanFileForciblyEnable": func(l *liveLab) {
		l.config.DiskSpaceCleanForciblyRatio = 20
		l.config.CleanFileForciblyEnable = false
		l.deletesAfter("cleanFileForciblyEnable=true")
	},
	"cleanResourceInterval": func(l *liveLab) {
		l.config.FileReservedTime = 1
		l.config.DeleteWhen = hourAfter(2 * time.Hour)
		l.shorten("cleanResourceInterval")
		l.age()
		l.untilDeleted()
	},
	"diskSpaceWarningLevelRatio": func(l *liveLab) {
		l.open(startMs)
		l.send("T", 0, "m", 0)
		l.halveFreeSpace()
		l.mustConfigure("diskSpaceWarningLevelRatio=20")
		l.broker.Store().CheckSpace()
		require.Equal(l.t, l.trySend("m").Code, remoting.ServiceNotAvailable)
	},
	"autoCreateSubscriptionGroup": func(l *liveLab) {
		l.change("autoCreateSubscriptionGroup=false")
		l.send("T", 0, "m", 0)
		require.Equal(l.t, l.popCode("G", 1), remoting.SubscriptionGroupNotExist)
	},
	"popPollingSize":    func(l *liveLab) { l.refusesPopsBeyond("popPollingSize") },
	"maxPopPollingSize": func(l *liveLab) { l.refusesPopsBeyond("maxPopPollingSize") },
	"useSeparateRetryQueue": func(l *liveLab) {
		l.change("useSeparateRetryQueue=true")
		l.send("T", 1, "m", 0)
		l.same(l.popAll("G", "T", false), "m")
		l.advance(time.Minute)
		require.True(l.t, l.broker.Store().Queue([]byte("%RETRY%G_T"), 1) != nil, "the retry has not kept its queue")
	},
	"defaultPopShareQueueNum": func(l *liveLab) {
		l.config.DefaultMessageRequestMode = "POP"
		l.change("defaultPopShareQueueNum=1")
		l.setQueues("T", 4, 4)
		for range 4 {
			l.passively("G", "T")
		}
		body := `{"clientId":"` + l.members("G")[0] + `","consumerGroup":"G","messageModel":"CLUSTERING","strategyName":"AVG","topic":"T"}`
		assigned := string(l.call(remoting.QueryAssignment, nil, []byte(body)).Body)
		l.same(strconv.Itoa(strings.Count(assigned, "queueId")), "2")
	},
	"timerMaxDelaySec": func(l *liveLab) {
		l.change("timerMaxDelaySec=100")
		require.Equal(l.t, l.trySend("m", "TIMER_DELAY_SEC", "101").Code, remoting.MessageIllegal)
		require.Equal(l.t, l.trySend("m", "TIMER_DELAY_SEC", "100").Code, remoting.Success)
		l.settle()
		id := pendingIDs(l.lab)[0]
		require.ErrorContains(l.t, rig.Err(l.broker.Reschedule(await.Deadline(l.t), id, startMs+101_000)), "100000 ms ahead", "a move beyond the limit")
	},
	"timerCongestNumEachSlot": func(l *liveLab) {
		l.change("timerCongestNumEachSlot=1")
		for _, want := range []int32{remoting.Success, remoting.Success, remoting.SystemError} {
			require.Equal(l.t, l.trySend("m", "TIMER_DELAY_SEC", "60").Code, want)
		}
	},
	"startDeliverTimeEnable": func(l *liveLab) {
		l.change("startDeliverTimeEnable=true")
		l.sendTimer("T", "m", message.PropertyStartDeliverTime, strconv.Itoa(startMs+60_000))
		l.advance(time.Hour)
		l.same(l.delivered("T"), "m+60000")
	},
}

func TestLiveConfig_Acts(t *testing.T) {
	t.Parallel()
	for key, show := range liveEffects {
		t.Run(key, func(t *testing.T) {
			t.Parallel()
			l := &liveLab{lab: newLab(t), wire: clock.NewVirtual(startMs)}
			l.wireClock = l.wire
			l.expires = true
			l.config.DeleteWhen = hourAfter(12 * time.Hour)
			l.config.MaxMessageSize = 32 << 10
			l.config.MappedFileSizeCommitLog = 256 << 10
			rig.Cleanup(t, func() { l.close() })
			show(l)
		})
	}
}
