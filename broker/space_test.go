package broker_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/console/locale"
	"github.com/wheelmq/wheelmq/internal/model/diskuse"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// newSpaceLab has log files of 1 MiB, which retention deletes unasked.
func newSpaceLab(t *testing.T) *lab {
	l := parallelLab(t)
	l.expires = true
	l.config.MappedFileSizeCommitLog, l.config.MaxMessageSize = 1<<20, 200_000
	l.config.FlushIntervalCommitLog, l.config.FlushCommitLogThoroughInterval = 5, 5
	l.openUntilTheEnd()
	l.setQueues("T", 2, 2)
	l.mustEditGroup("G")
	l.mustEditGroup("quick")
	return l
}

// wantFound requires one finding of a kind for each text, which is a part of its evidence.
func (l *lab) wantFound(kind finding.Kind, texts ...string) []finding.Finding {
	l.t.Helper()
	l.broker.Forecast()
	found := slices.DeleteFunc(l.broker.Findings(), func(f finding.Finding) bool { return f.Kind != kind })
	require.Equal(l.t, len(found), len(texts), "%v", found)
	chinese := locale.Locale{Language: locale.Chinese, Zone: time.UTC}
	for i, f := range found {
		require.Contains(l.t, f.Evidence, texts[i])
		require.NotEqual(l.t, chinese.Server(f.Evidence), f.Evidence)
		require.NotEqual(l.t, chinese.Server(f.Cure), f.Cure)
	}
	return found
}

func (l *lab) fillDiskTo(percent int64) {
	l.broker.Store().CheckSpace()
	l.disk.SetLimit(1 << 40)
	l.disk.SetLimit(require.Value(l.disk.Space())(l.t).Used * 100 / percent)
}

func (l *lab) awaitDeletion() {
	await.Until(l.t, "retention", func() bool {
		require.NoError(l.t, l.broker.Save())
		l.broker.Store().DeleteExpired()
		return l.broker.Store().MinCommitLogOffset() > 0
	})
}

func (l *lab) leaveTwoUnread() {
	l.mustEditGroup("G")
	l.sendAll("T", "a", "b", "c")
	l.commit("G", "T", 1)
}

func TestSpace_CountsWhatAGroupWouldStillHaveGot(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		given func(*lab)
		want  []string
	}{
		"a pull":    {(*lab).leaveTwoUnread, []string{"2 messages of T that consumer group G"}},
		"all read":  {func(l *lab) { l.leaveTwoUnread(); l.commit("G", "T", 3) }, nil},
		"a purge":   {func(l *lab) { l.leaveTwoUnread(); l.purge("T") }, nil},
		"carried":   {func(l *lab) { l.leaveTwoUnread(); l.editTopic("T", "+reserve.time=90d") }, nil},
		"expired":   {func(l *lab) { l.leaveTwoUnread(); l.editTopic("T", "+message.ttl=1s"); l.advance(time.Minute) }, nil},
		"broadcast": {func(l *lab) { l.leaveTwoUnread(); l.join("G", "CONSUME_PASSIVELY", "BROADCASTING", "*", "T") }, nil},
		"moved on":  {func(l *lab) { l.leaveTwoUnread(); l.passively("G", "new") }, nil},
		"deleted":   {func(l *lab) { l.leaveTwoUnread(); l.removeGroup("G", false) }, nil},
		"recreated": {func(l *lab) { l.leaveTwoUnread(); l.removeGroup("G", false); l.mustEditGroup("G") }, []string{"2 messages of T"}},
		"cloned": {func(l *lab) {
			l.leaveTwoUnread()
			l.must(remoting.CloneGroupOffset, &remoting.CloneGroupOffsetRequest{SrcGroup: "G", DestGroup: "next", Topic: "T", Offline: true})
			l.removeGroup("G", false)
		}, []string{"2 messages of T that consumer group next"}},
		"a deleted reader of a light queue": {func(l *lab) { l.publish("a", "%LMQ%q"); l.commit("G", "%LMQ%q", 0); l.removeGroup("G", false) }, nil},
		"in flight":                         {func(l *lab) { l.sendAll("T", "a", "b", "c"); l.acknowledge(l.receive("G", 2, false)[1]) }, []string{"2 messages of T"}},
		"in order":                          {func(l *lab) { l.sendAll("T", "a", "b", "c"); l.receive("G", 2, true) }, []string{"3 messages of T"}},
		"a retry":                           {func(l *lab) { l.sendAll("T", "a"); l.receive("G", 1, false); l.advance(time.Hour) }, []string{"1 message of %RETRY%G"}},
		"a broadcast that has ended": {func(l *lab) {
			l.sendAll("T", "a", "b")
			defer l.join("G", "CONSUME_PASSIVELY", "BROADCASTING", "*", "T").leave()
			l.pullAt("G", "T", 0, 0, 32, "*")
		}, nil},
		"just pulled": {func(l *lab) {
			l.leaveTwoUnread()
			l.passively("G", "T")
			l.pullAt("G", "T", 0, 1, 1, "*")
		}, []string{"1 message of T"}},
		"own offsets": {func(l *lab) {
			l.leaveTwoUnread()
			l.mustEditGroup("G", "+expected.uncommitted=true")
			l.pullAt("G", "T", 0, 1, 1, "*")
			l.advance(time.Hour)
		}, []string{"1 message of T"}},
		"a filter, sampled": {func(l *lab) {
			l.sendTagged(slices.Repeat([]string{"a", "b"}, 2100)...)
			l.commit("G", "T", 0)
			l.pullAt("G", "T", 0, 0, 1, "b")
		}, []string{"2100 messages of T"}},
		"lite topics": {func(l *lab) {
			l.makeParent("")
			l.bind("G")
			l.sendLite("a.0", "a.1", "b.0")
			l.commit("G", lightname.OfLite("T", "a"), 1)
		}, []string{"1 message of T"}},
		"a light queue": {func(l *lab) { l.publish("a", "%LMQ%q"); l.commit("G", "%LMQ%q", 0) }, []string{"1 message of %LMQ% that consumer group G"}},
		"devices": {func(l *lab) {
			l.publish("a", "%LMQ%p", "%LMQ%q")
			l.commit("%LMQ%one", "%LMQ%p", 0)
			l.commit("%LMQ%other", "%LMQ%q", 0)
		}, []string{"2 messages of %LMQ% that consumer group %LMQ% had"}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newSpaceLab(t)
			c.given(l)
			l.fillLog()
			keep := l.broker.Store().Retention()
			keep.ReservedMs = 0
			l.broker.Store().SetRetention(keep)
			l.awaitDeletion()
			l.wantFound(finding.UnreadDeleted, c.want...)
		})
	}
}

func TestSpace_ALaneAndItsBaseCountTheirOwn(t *testing.T) {
	l := newSpaceLab(t)
	l.leaveTwoUnread()
	l.setLane("G", "gray", "open")
	l.gray("x")
	l.editTopic("T", "+reserve.time=1s")
	l.advance(time.Second)
	l.wantFound(finding.UnreadDeleted, "2 messages of T that consumer group G had", "1 message of T")
}

func TestSpace_ALossOutlastsTheEventsUntilItEnds(t *testing.T) {
	t.Parallel()
	for event, end := range map[string]func(*lab){
		"restart":            func(l *lab) { l.advance(day) },
		"kill":               func(l *lab) { l.removeGroup("G", false) },
		"backup and restore": func(l *lab) { l.removeTopic("T") },
		"promotion":          func(l *lab) { require.Equal(l.t, l.broker.AcceptLoss("G"), 2); l.kill() },
	} {
		t.Run(event, func(t *testing.T) {
			t.Parallel()
			r := newReserveTrial(t, restores(event))
			r.leaveTwoUnread()
			r.advance(time.Minute)
			r.editTopic("T", "+reserve.time=30s")
			r.commit("G", "T", 3)
			r.undergo(events[event])
			r.wantFound(finding.UnreadDeleted, "because of reserve.time")
			assert.Equal(t, r.figure("wheelmq_unread_deleted_messages_total", "G"), 2)
			end(r.lab)
			r.wantFound(finding.UnreadDeleted)
		})
	}
}

func TestSpace_ANewMasterDoesNotCountAgain(t *testing.T) {
	t.Parallel()
	r := newReserveTrial(t, false)
	r.leaveTwoUnread()
	r.fillLog()
	r.pair.sync()
	r.expire(r.lab)
	r.pair.sync()
	r.pair.slave.wantFound(finding.UnreadDeleted)
	assert.Equal(t, r.pair.slave.broker.AcceptLoss("G"), 0)
	r.lab = r.pair.failover()
	r.expire(r.lab)
	r.wantFound(finding.UnreadDeleted, "2 messages")
}

func TestSpace_WarnsByAgeUntilTheCure(t *testing.T) {
	l := newSpaceLab(t)
	l.leaveTwoUnread()
	l.commit("quick", "T", 3)
	l.fillLog()
	cureOf := func(found []finding.Finding) string { return found[0].Cure[strings.LastIndex(found[0].Cure, " ")+1:] }
	l.editTopic("T", "+reserve.time=8h")
	l.advance(3 * time.Hour)
	l.wantFound(finding.UnreadAtRisk)
	l.advance(2 * time.Hour)
	l.editTopic("T", "+"+cureOf(l.wantFound(finding.UnreadAtRisk, "group G in T will be deleted in about 3 hours because of reserve.time: 2")))
	l.wantFound(finding.UnreadAtRisk)

	l.editTopic("T", "-reserve.time")
	l.mustConfigure(fmt.Sprintf("deleteWhen=%02d", time.UnixMilli(l.clock.NowMillis()).Add(70*time.Hour).Hour()))
	l.advance(45 * time.Hour)
	l.wantFound(finding.UnreadAtRisk) // the file expires within a day, but goes later
	l.advance(10 * time.Hour)
	l.mustConfigure(cureOf(l.wantFound(finding.UnreadAtRisk, "because of fileReservedTime")))
	l.wantFound(finding.UnreadAtRisk)
}

func TestSpace_TheCureSuitsALiteTopic(t *testing.T) {
	l := newSpaceLab(t)
	l.leaveTwoUnread()
	l.makeParent(",+reserve.time=48h")
	l.advance(30 * time.Hour)
	for word := range strings.FieldsSeq(l.wantFound(finding.UnreadAtRisk, "because of reserve.time")[0].Cure) {
		if strings.HasPrefix(word, "fileReservedTime=") {
			l.mustConfigure(word)
		} else if strings.HasPrefix(word, "reserve.time=") {
			l.setAttributes("+" + word)
		}
	}
	l.wantFound(finding.UnreadAtRisk)
}

func TestSpace_SaysWhenACancelledTimerUnpins(t *testing.T) {
	l := newSpaceLab(t)
	l.sendTimer("T", "m", "TIMER_DELAY_SEC", "3600", "WMQ_TIMER_KEY", "k")
	l.sendTimer("T", "m", "WMQ_TIMER_KEY", "k", "WMQ_TIMER_CANCEL", "true")
	l.fillLog()
	endMs := l.clock.NowMillis() + time.Hour.Milliseconds()
	l.advance(time.Minute)
	remedies := require.Value(l.broker.DiskUsage())(t).Remedies
	i := slices.IndexFunc(remedies, func(r diskuse.Item) bool { return strings.Contains(r.Name, "cancelled") })
	require.True(t, i >= 0, "%v", remedies)
	assert.Equal(t, remedies[i].AtMs, endMs)
	assert.Contains(t, locale.Locale{Language: locale.Chinese, Zone: time.UTC}.Server(remedies[i].Name), "已取消")
}

func TestSpace_APinEndsWithItsLastTimer(t *testing.T) {
	l := newSpaceLab(t)
	l.sendTimer("T", "first", "TIMER_DELAY_SEC", "30")
	l.sendTimer("T", "last", "TIMER_DELAY_SEC", "90")
	l.fillLog()
	l.sendTimer("T", "in the newest file", "TIMER_DELAY_SEC", "600")
	l.advance(time.Second)
	remedies := require.Value(l.broker.DiskUsage())(t).Remedies
	i := slices.IndexFunc(remedies, func(r diskuse.Item) bool { return strings.HasPrefix(r.Name, "unpin") })
	require.True(t, i >= 0, "%v", remedies)
	assert.Equal(t, remedies[i].AtMs-l.clock.NowMillis(), 89_000)
}

func TestSpace_PromisesNoEndForAnOverdueTimer(t *testing.T) {
	l := newSpaceLab(t)
	l.sendTimer("T", "m", "TIMER_DELAY_SEC", "3600")
	l.fillLog()
	l.config.TimerWheelEnable = false
	l.restart()
	l.advance(3 * time.Hour)
	for range 6 { // another file
		l.send("other", 0, strings.Repeat("y", 200_000), 0)
	}
	remedies := require.Value(l.broker.DiskUsage())(t).Remedies
	i := slices.IndexFunc(remedies, func(r diskuse.Item) bool { return strings.HasPrefix(r.Name, "unpin") })
	require.True(t, i >= 0, "%v", remedies)
	assert.Equal(t, remedies[i].AtMs, 0)
}

func TestSpace_OfflineDevicesAreOnlyANote(t *testing.T) {
	for group, want := range map[string][2]finding.Severity{"%LMQ%device": {finding.Note, finding.Note}, "G": {finding.Warning, finding.Degraded}} {
		t.Run(group, func(t *testing.T) {
			l := newSpaceLab(t)
			l.publish("a", "%LMQ%q")
			l.commit(group, "%LMQ%q", 0)
			l.fillLog()
			l.advance(60 * time.Hour)
			assert.Equal(t, l.wantFound(finding.UnreadAtRisk, "1 at risk")[0].Severity, want[0])
			l.mustConfigure("fileReservedTime=1")
			l.awaitDeletion()
			assert.Equal(t, l.wantFound(finding.UnreadDeleted, "1 message")[0].Severity, want[1])
		})
	}
}

func TestSpace_WarnsOfGrowthButNotOfABurst(t *testing.T) {
	l := newSpaceLab(t)
	l.leaveTwoUnread()
	l.fillLog()
	l.fillDiskTo(10)
	percent := require.Value(l.disk.Space())(t).Used / 10
	for i, growth := range []int64{0, 0, 20, 0, 0, 2, 2, 2} {
		l.wantFound(finding.DiskFilling)
		l.wantFound(finding.UnreadAtRisk)
		size := int(1 + growth*percent)
		other := require.Value(l.disk.Open(fmt.Sprint("other", i), size))(t)
		require.NoError(t, other.Reserve(0, size))
		require.NoError(t, other.Close())
		l.advance(5 * time.Minute)
	}
	l.send("fresh", 0, "x", 0)
	l.commit("quick", "fresh", 0)
	l.wantFound(finding.DiskFilling, "at this rate begins in about 2 hours")
	l.wantFound(finding.UnreadAtRisk, "about 2 hours because of diskSpaceCleanForciblyRatio")
	l.fillDiskTo(5)
	l.wantFound(finding.DiskFilling)
	l.wantFound(finding.UnreadAtRisk)
}

func TestSpace_AFillingDisk(t *testing.T) {
	l := newSpaceLab(t)
	l.leaveTwoUnread()
	l.fillLog()
	l.fillDiskTo(78)
	l.wantFound(finding.DiskFilling)
	l.fillDiskTo(82)
	l.wantFound(finding.DiskFilling, "above 85 % the oldest messages are deleted early")
	l.fillDiskTo(87)
	l.awaitDeletion()
	l.wantFound(finding.UnreadDeleted, "because of diskSpaceCleanForciblyRatio")
	l.fillDiskTo(100)
	l.mustConfigure("cleanFileForciblyEnable=false")
	l.wantFound(finding.DiskFilling, "above 90 % sends are rejected")
	l.disk.SetLimit(0)
}

func TestSpace_RanksAndAdvises(t *testing.T) {
	l := newSpaceLab(t)
	l.leaveTwoUnread()
	l.fillLog()
	l.advance(10 * time.Hour)
	l.send("small", 0, "x", 18)
	l.send("large", 0, strings.Repeat("x", 9000), 18)
	l.sendAll("other", slices.Repeat([]string{strings.Repeat("x", 200_000)}, 6)...)
	u := require.Value(l.broker.DiskUsage())(t)
	assert.Equal(t, u.Topics[0].Name, "other", "the largest topic")
	assert.Equal(t, u.Topics[0].Bytes/100_000, 24, "its size in 100 kB")
	assert.Equal(t, u.Pending[0].Name, "large", "the topic with the most pending bytes")
	assert.Equal(t, u.Pending[0].Bytes/1000, 9, "its pending kB")
	assert.ContainsAll(t, fmt.Sprint(u.Remedies), "can expire: delay level 18", "to expire 1048576 2 ", "fileReservedTime=9 1048576 2 ")
	l.purge("other")
	assert.Contains(t, require.Value(l.broker.DiskUsage())(t).Topics[0].Name, "purged")
	l.mustConfigure("fileReservedTime=9")
	l.awaitDeletion()
	l.wantFound(finding.UnreadDeleted, "2 messages")
}

func TestSpace_TheRatiosAreSuspendedUnlessOneIsSet(t *testing.T) {
	t.Parallel()
	suspended := func(l *lab) bool { return l.broker.Store().Retention().AmpleFreeBytes == 10<<30 }
	for key, standard := range map[string]string{"diskSpaceCleanForciblyRatio": "85", "diskSpaceWarningLevelRatio": "90"} {
		t.Run(key+" at runtime", func(t *testing.T) {
			l := newSpaceLab(t)
			assert.True(t, suspended(l))
			l.mustConfigure(key + "=88")
			assert.False(t, suspended(l))
			l.mustConfigure(key + "=" + standard)
			assert.True(t, suspended(l))
		})
		t.Run(key+" at startup, to its default", func(t *testing.T) {
			l := parallelLab(t)
			require.Value(l.config.Set(key + "=" + standard))(t)
			l.openUntilTheEnd()
			assert.False(t, suspended(l))
		})
	}
}
