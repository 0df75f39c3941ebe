package reserve

import (
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/change"
	"github.com/wheelmq/wheelmq/internal/rig"
	"github.com/wheelmq/wheelmq/store"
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
		s.staleTopics = c.stale
		rig.Made(s.Settle(t.Context()))
		r.Is(topic.ReserveTime(r.Topics.GetString("T")), c.want)
		r.Is(time.Duration(r.Store.TopicRules()["T"].ReserveMs)*time.Millisecond, c.want)
	}
}

func TestCheck_NoLiteTopicOutlivesTheLog(t *testing.T) {
	r, s, _ := open(t)
	r.Topic("T", long)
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
}
