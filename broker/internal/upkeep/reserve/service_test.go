package reserve

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/broker/internal/state/changes"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/model/change"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// open returns a service that is not started, so only a call hides messages. The log is kept for an hour.
func open(t *testing.T) (r *rig.Rig, s *Service, edit func(string) error) {
	r = rig.New(t)
	s = New(Options{
		Store: r.Store, Topics: r.Topics, Journal: change.NoJournal{}, Clock: r.Clock, WireClock: r.Clock, Log: r.Log, Moved: func() {},
		LogMs: func() int64 { return 3_600_000 }, InDoubt: func() bool { return false }, Copies: func(*store.ConsumeQueue, int64) int64 { return 0 },
	})
	return r, s, func(text string) error {
		r.Topic("T", text)
		return s.Edited(&topic.Config{TopicName: "T", Attributes: rig.Edits(text)})
	}
}

const short, long, removed = "+reserve.time=1m", "+reserve.time=90d", "-reserve.time"

func TestEdited_HidesWhatEitherTimeHasLetExpire(t *testing.T) {
	for _, c := range []struct{ before, after string }{{short, long}, {long, short}, {short, removed}} {
		r, s, edit := open(t)
		r.Must(edit(c.before))
		for _, body := range []string{"old", "new"} {
			r.Put("T", body, "")
			r.Advance(40_000)
		}
		r.Must(edit(c.after))
		r.Is(r.Bodies("T"), "[new]")
		r.Is(s.Archives() != nil, c.after == long)
		r.Is(r.Logged("deleted its first"), 1)
	}
}

func TestRules_ThatTheDiskRefusesAreReported(t *testing.T) {
	r, s, edit := open(t)
	r.Put("T", "m", "")
	r.Disk.Broken.Store(true)
	r.Is(rig.Made(s.Purge("T", clock.Never, true)), 1)
	r.Says(edit(long), rig.Failed)
	r.Says(rig.Err(s.Purge("T", clock.Never, false)), rig.Failed)
}

func TestAlign_AnOutdatedTableDeletesNoArchive(t *testing.T) {
	for _, c := range []struct {
		table string
		stale bool
		want  string
	}{{removed, false, "2160h0m0s"}, {short, true, "2160h0m0s"}, {short, false, "1m0s"}, {"+reserve.time=100d", true, "2400h0m0s"}} {
		r, s, edit := open(t)
		r.Must(edit(long))
		r.Topic("T", c.table)
		if c.stale {
			s.DistrustTopics()
		}
		rig.Made(s.Settle(t.Context()))
		r.Is(topic.ReserveTime(r.Topics.GetString("T")), c.want)
		r.Is(time.Duration(r.Store.TopicRules()["T"].ReserveMs)*time.Millisecond, c.want)
		r.Is(s.staleTopics, false)
	}
}

func TestCheck_NoLiteTopicOutlivesTheLog(t *testing.T) {
	r, s, _ := open(t)
	r.Topic("T", long)
	r.Topic("P", "+message.type=LITE")
	r.Says(s.Check(&topic.Config{TopicName: "P", Attributes: rig.Edits(long)}), "cannot outlive")
	for edit, want := range map[string]string{"": "cannot outlive", "+reserve.time=61m": "cannot outlive", "+reserve.time=1h": rig.OK, removed: rig.OK} {
		r.Says(s.Check(&topic.Config{TopicName: "T", Attributes: rig.Edits("+message.type=LITE", edit)}), want)
	}
}

func TestRebuildRules_LeavesShortTimesDormantAndFindsTheArchives(t *testing.T) {
	r, s, _ := open(t)
	r.Topic("empty", long)
	for name, edit := range map[string]string{"shorter": short, "equal": "+reserve.time=1h", "longer": long, "%DLQ%G": long} {
		r.Topic(name, edit)
		r.Put(name, "m", "")
	}
	s.RebuildRules()
	r.Must(s.Edited(&topic.Config{TopicName: "shorter"})) // names no time
	s.DeleteTopic("shorter")                              // an earlier topic of the name
	r.Is(s.dormant(), "[shorter]")
	r.Says(s.Archives(), "keeps in longer$")
	r.Is(s.Summary(r.Topics.GetString("shorter")), &remoting.TopicRetention{Dormant: true})
	r.Is(s.Summary(r.Topics.GetString("T")), nil)
	r.Topic("T", short)
	s.Expire()
	r.Is(r.Logged("of T, shorter has no effect"), 1)
	r.Must(s.Edited(&topic.Config{TopicName: "T", Attributes: rig.Edits(short)}))
	r.Says(s.Warnings(), "of shorter has no effect")
	rig.Made(s.Purge("longer", clock.Never, false))
	r.Must(s.Archives())
	r.Says(some(strings.Split("abcdefghijk", "")), "j and 1 more$")
}

func TestRows_GiveASlaveTheTimesAndPurgesOfItsMaster(t *testing.T) {
	master, s, edit := open(t)
	slave := rig.New(t)
	var logs []*changes.Service
	for i, r := range []*rig.Rig{master, slave} {
		r.Put("T", "purged", "")
		logs = append(logs, changes.New(changes.Options{Store: r.Store, Unsaved: new(changes.Unsaved), Snapshot: func(int64) error { return nil }}))
		recovered := AddKinds(logs[i], r.Store)
		r.Must(recovered())
	}
	master.Must(errors.Join(edit(long), rig.Err(s.Purge("T", clock.Never, false)), slave.Store.SetReserve("removed", 1)))
	slave.Must(logs[1].Import(rig.Made(logs[0].Export())))
	slave.Is(slave.Bodies("T"), "[]")
	slave.Is(slave.Store.TopicRules()["T"], master.Store.TopicRules()["T"])
	slave.Is(slave.Store.TopicRules()["removed"].ReserveMs, 0)
}

func TestAlign_KeepsARuleWithoutItsAttributeOnlyForAnArchive(t *testing.T) {
	r, s, edit := open(t)
	for name, ms := range map[string]int64{"T": 3_600_000, "short": 3_600_000, "archive": 3_600_001, "unknown": store.ReserveForever} {
		r.Must(r.Store.SetReserve(name, ms))
		r.Put(name, "m", "")
	}
	r.Must(r.Store.SetReserve("empty", 3_600_001))
	for _, want := range []string{"[archive unknown]", "[archive]"} {
		s.opts.InDoubt = func() bool { return want != "[archive]" }
		rig.Made(s.Settle(t.Context()))
		rules := maps.Clone(r.Store.TopicRules())
		maps.DeleteFunc(rules, func(_ string, rule store.TopicRule) bool { return rule.ReserveMs == 0 })
		r.Is(slices.Sorted(maps.Keys(rules)), want)
	}
	s.standby = true
	r.Must(edit(short))
	r.Is(s.dormant(), "[T]") // a slave makes no rule
}

func TestHealth_TellsForADayWhatAFullDiskHasTaken(t *testing.T) {
	r, s, _ := open(t)
	disk := region.NewMemory()
	r.Must(disk.WriteFile(store.RetentionFile, []byte(`{"topics":{"T":{"reserveMs":9,"taken":2,"takenAtMs":1900000000000}}}`)))
	s.opts.Store = rig.Made(store.Open(store.Options{
		Memory: disk, StoreHost: rig.Host, Clock: r.Clock, WireClock: r.Clock, Log: r.Log, TagsCode: func(string, []byte) int64 { return 0 },
	}))
	defer s.opts.Store.Close()
	r.Is(s.Summary(r.Topics.GetString("T")), &remoting.TopicRetention{ReserveMs: 9, Taken: 2, TakenAtMs: r.Clock.NowMillis()})
	r.Advance(86_399_999)
	r.Is(s.Health().State, health.Degraded)
	r.Says(s.Warnings(), "2 messages of T .last at 2030-03-17T17:46:40Z")
	r.Advance(1)
	r.Is(s.Health().State, health.Up)
}

func TestHidden_FindsOnlyWhatThisBrokerHasPurged(t *testing.T) {
	r, s, _ := open(t)
	r.Must(r.Store.Start()) // for the index
	id := string(message.AppendOffsetID(nil, rig.Host, r.Put("T", "m", "UNIQ_KEY=key").CommitLogOffset))
	r.Says(fmt.Sprint(s.Hidden(id)), "false")
	rig.Made(s.Purge("T", clock.Never, false))
	r.Is(fmt.Sprint(s.Hidden(strings.ToLower(id))), fmt.Sprint("T", r.Clock.NowMillis(), true))
	for asked, want := range map[string]string{"0" + id[1:]: "false", "key": "true", "key T": "true", "key U": "false"} {
		r.Says(fmt.Sprint(s.Hidden(asked)), want)
	}
}

// shared collects what a master tells its slaves of hidden messages.
type shared struct {
	change.NoJournal
	below map[string]int64
}

func (s shared) Share(c change.Made) { maps.Copy(s.below, c.Row.(map[string]int64)) }

func TestPromote_BeginsToHideAndTellsTheSlavesOfEachTopic(t *testing.T) {
	r, s, _ := open(t)
	journal, moved := shared{below: make(map[string]int64)}, 0
	s.opts.Journal, s.opts.Standby = journal, true
	s.opts.Moved = func() { moved++ }
	s = New(s.opts)
	for n := range topicsPerRecord + 1 {
		name := r.Topic(fmt.Sprint("T", n), short).TopicName
		r.Must(r.Store.SetReserve(name, 60_000))
		r.Put(name, "m", "")
	}
	r.Advance(60_001)
	s.Expire()
	r.Is(r.Bodies("T0"), "[m]")
	r.Must(s.Promote())
	s.Expire()
	r.Is(len(journal.below), topicsPerRecord+1)
	r.Is(moved, 1)
	for queueID := range int32(2) {
		r.Store.Put(&message.Record{Topic: "T", QueueID: queueID, Body: []byte("m")}, nil)
	}
	r.Is(rig.Made(s.Purge("T", clock.Never, false)), 2)
	r.Is(moved, 2)
}

func TestShorterTime_LogsItsFirstDeletionButNoPurge(t *testing.T) {
	r, s, edit := open(t)
	for range 2 { // before and after the change
		r.Put("T", "m", "")
		rig.Made(s.Purge("T", clock.Never, false))
		r.Must(edit(short))
	}
	for _, want := range []int{0, 1, 1} {
		s.Expire()
		r.Is(r.Logged("deleted its first"), want)
		r.Put("T", "m", "")
		r.Advance(60_000)
	}
}
