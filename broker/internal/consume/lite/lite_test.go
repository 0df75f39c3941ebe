package lite

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/internal/consume/lightoffset"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

const start = 1_900_000_000_000 // of the rig's clock

var queueA = lightname.OfLite("P", "a")

func open(t *testing.T) (*rig.Rig, *Service, *Client) { return openWith(t, 100) }

// openWith returns a service with room for some offsets and two subscriptions. The lite topics a and b of P have two messages each.
func openWith(t *testing.T, offsets int) (*rig.Rig, *Service, *Client) {
	r := rig.New(t)
	r.Topic("P", "+message.type=LITE", "+lite.topic.expiration=1")
	for _, name := range []string{"a", "a", "b", "b"} {
		r.Put("P", "m", lightname.PropertyNames+"="+lightname.OfLite("P", name))
	}
	light := lightoffset.New(lightoffset.Options{Store: r.Store, WireClock: r.Clock, Log: r.Log, Limit: offsets})
	s := rig.Made(New(Options{
		Store: r.Store, Topics: r.Topics, Groups: r.Groups, Polls: r.Polls(), Config: r.Config, Clock: r.Clock, WireClock: r.Clock, Log: r.Log,
		Offsets:       rig.Made(offset.New(offset.Options{Clock: r.Clock, WireClock: r.Clock, Log: r.Log, Config: r.Config, Light: light})),
		OffsetReplays: light.Replays,
		Due:           func() {}, EachOffset: light.Each, Differences: r.Differences, Settings: Settings{MaxSubscriptions: 2, ExpiryCheckMs: 1000},
	}))
	c, _, err := s.Join(r.Group("L", "+lite.bind.topic=P"), []byte("c"))
	r.Must(errors.Join(err, s.ask(remoting.LitePartialAdd, "a", "b")))
	return r, s, c
}

func TestLag_OnASlaveFollowsOffsetsThatAreAppliedLate(t *testing.T) {
	r, master, _ := open(t)
	opts := lightoffset.Options{Store: r.Store, WireClock: r.Clock, Log: r.Log, Standby: true}
	light, o := lightoffset.New(opts), master.opts
	o.Offsets = rig.Made(offset.New(offset.Options{Clock: r.Clock, WireClock: r.Clock, Log: r.Log, Config: r.Config, Light: light}))
	o.Standby, o.EachOffset, o.OffsetReplays = true, light.Each, light.Replays
	slave := rig.Made(New(o))
	master.opts.Offsets.Commit([]byte("L"), []byte(queueA), 0, 1)
	r.Must(master.opts.Offsets.SaveAll())
	r.Is(slave.Lag("L").Messages, 0)
	r.Must(light.Promote())
	r.Is(slave.Lag("L").Messages, 1)
}

func (s *Service) ask(action string, names ...string) error {
	return s.askAs("c", action, nil, names...)
}

func (s *Service) askAs(id, action string, option *remoting.LiteOffsetOption, names ...string) error {
	return s.Subscribe(&remoting.LiteSubscription{Action: action, ClientID: id, Group: "L", Topic: "P", LiteTopicSet: names, OffsetOption: option}, nil)
}

// addAt subscribes to lite topics with an offset option.
func (s *Service) addAt(kind string, value int64, names ...string) error {
	return s.askAs("c", remoting.LitePartialAdd, &remoting.LiteOffsetOption{Type: kind, Value: value}, names...)
}

// deliver hands out the first message of the next lite topic, at the pop time 1.
func (s *Service) deliver(c *Client, duringTheRead func()) error {
	claim, _ := s.Claim(c)
	duringTheRead()
	return rig.Err(s.Hand(claim, &Delivery{Client: c, Offsets: []int64{0}, Next: 1, PopTime: 1, InvisibleMs: 1}, nil))
}

func TestLimits_OfSubscriptionsAndOffsets(t *testing.T) {
	r, s, c := openWith(t, 1)
	r.Says(s.ask(remoting.LitePartialAdd, "c"), "quota exceeded")
	r.Must(s.ask(remoting.LiteCompleteAdd, "a", "b", strings.Repeat("n", maxNameLength)))
	r.Must(s.ask(remoting.LitePartialAdd, "a"))
	r.Says(s.ask(remoting.LiteCompleteAdd, strings.Repeat("n", maxNameLength+1)), "limit is 255")
	s.subscriptions = minCeiling - s.clients
	r.Says(s.ask(remoting.LiteCompleteAdd, "c"), "raise maxLite")
	for length, want := range map[int]string{maxNameLength: "raise maxLite", maxNameLength + 1: "limit is 255"} {
		_, _, err := s.Join(r.Groups.Get("L"), make([]byte, length))
		r.Says(err, want)
	}
	r.Says(s.Subscribe(&remoting.LiteSubscription{Action: remoting.LiteCompleteAdd, Group: "L"}, nil), "raise maxLite")
	r.Must(s.deliver(c, func() {}))
	r.Must(rig.Err(s.Hide(receipt(2), 0, false)))
	for at, want := range map[int64]error{-1: errBeyondEnd, 2: errNotInBatch, 3: errBeyondEnd} {
		r.Is(rig.Err(s.Ack(receipt(at))), want)
	}
	r.Is(s.deliver(c, func() {}), errNoOffset)
	for _, ready := range []bool{false, true} {
		s.resumePaused(new(due.Plan))
		r.Is(s.Look(c).Ready, ready)
		r.Advance(pauseMs)
	}
}

func TestHand_RefusesWhatHasChangedDuringTheRead(t *testing.T) {
	for _, during := range []func(*Service) error{
		func(s *Service) error { return s.ask(remoting.LiteCompleteRemove) },
		func(s *Service) error { return rig.Err(s.Ack(receipt(0))) },
		func(s *Service) error { return rig.Err(s.Hide(receipt(0), clock.Never, false)) },
		func(s *Service) error {
			defer s.opts.Store.Put(rig.Record("P", "anew", lightname.PropertyNames+"="+queueA), nil)
			return s.opts.Store.DeleteTopic(queueA)
		},
	} {
		r, s, c := open(t)
		r.Must(errors.Join(s.ask(remoting.LitePartialRemove, "b"), s.deliver(c, func() {})))
		s.endBatches(1, new(due.Plan))
		r.Is(s.deliver(c, func() { r.Must(during(s)) }), ErrChanged)
		r.Is(c.group.claimed, 0)
	}
}

func TestFailures_AreReportedAndExpiryIsRetried(t *testing.T) {
	r, s, _ := open(t)
	r.Advance(minuteMs)
	r.Store.Seal(rig.ErrFailed)
	s.expire(r.Clock.NowMillis(), new(due.Plan))
	r.Is(r.Logged("cannot remove"), 1)
	r.Store.Seal(nil)
	s.expire(r.Clock.NowMillis()+1000, new(due.Plan))
	r.Is(s.expiredUnread.Load(), 4)

	r.Says(s.ImportSets([]byte("{")), "JSON")
	r.Must(r.Store.WriteFile("config/"+setsFile, []byte("{")))
	rig.Made(New(s.opts))
	r.Is(r.Logged("cannot read"), 1)
	r.Disk.Full.Store(true)
	r.Says(s.Close(), rig.Failed)
}

func TestSubscribe_AnOptionStaysWithinTheLiteTopic(t *testing.T) {
	r, s, _ := open(t)
	for _, c := range []struct {
		kind        string
		value, want int64
	}{
		{"TAIL_N", 1, 1}, {"TAIL_N", -1, 1}, {"POLICY", remoting.LitePolicyLast, 1}, {"TAIL_N", 1, 0}, {"OFFSET", 9, 2}, {"TAIL_N", 9, 0},
		{"POLICY", remoting.LitePolicyMax, 2}, {"TIMESTAMP", start, 0}, {"OFFSET", 1, 1}, {"POLICY", remoting.LitePolicyMin, 0}, {"OFFSET", -5, 0},
	} {
		r.Must(s.addAt(c.kind, c.value, "a"))
		assert.Equal(t, s.committed("L", queueA), c.want, c)
	}
	for _, err := range []error{s.ask("ADD"), s.addAt("POLICY", 3), s.addAt("POLICY", -1), s.addAt("HEAD", 0)} {
		r.Says(err, fmt.Sprint("code ", remoting.IllegalOperation, ".* is unknown"))
	}
	r.Says(s.askAs(strings.Repeat("c", maxNameLength+1), remoting.LitePartialAdd, nil), "limit is 255")
	r.Must(s.ask(remoting.LiteCompleteAdd, "a", "a", " "))
	r.Must(s.ask(remoting.LitePartialAdd, " "))
	r.Is(s.Counts().Subscriptions, 1)
	r.Must(s.addAt("TIMESTAMP", start, "unborn"))
	r.Is(s.committed("L", lightname.OfLite("P", "unborn")), offset.None)
	r.Group("L", "+lite.sub.wildcard=true")
	r.Says(s.ask(remoting.LitePartialAdd, "a"), "not supported")
	r.Must(s.ask(remoting.LiteCompleteAdd, "a"))
	r.Is(s.Counts().Subscriptions, 0)
	r.Must(r.Groups.Update(subscription.Config{GroupName: "L"}))
	r.Says(s.ask(remoting.LitePartialAdd, "a"), "not allowed to consume")
	r.Says(s.Subscribe(&remoting.LiteSubscription{Action: remoting.LitePartialAdd, Group: "unknown"}, nil), "not allowed to consume")
	r.Must(s.ask(remoting.LitePartialRemove, "a"))
}

func TestTimes_ASilentClientKeepsItsBatchAndANewMasterDelaysExpiry(t *testing.T) {
	r, s, c := open(t)
	s.Set(Settings{SetTimeoutMs: minuteMs, MinIdleMs: 2 * minuteMs})
	r.Is(s.idleMs(r.Topics.GetString("P")), 2*minuteMs)
	claim, _ := s.Claim(c)
	s.Return(claim) // keeps its turn
	r.Must(s.deliver(c, func() {}))
	s.Repeat(c, "") // names no attempt
	for _, ms := range []int64{minuteMs, 1} {
		r.Advance(ms)
		s.dropSilent(new(due.Plan))
		r.Is(s.Look(c).Gone, ms == 1)
	}
	r.Is(s.Progress("L", claim.Name, 0).InFlight, true)
	r.Must(s.Promote())
	for late, want := range []int{0, 2} {
		s.expire(r.Clock.NowMillis()+2*minuteMs-1+int64(late), new(due.Plan))
		r.Is(s.expired.Load(), want)
	}
}

// receipt names a message of the lite topic a.
func receipt(at int64) *Receipt {
	return &Receipt{Group: "L", Parent: "P", Lite: []byte("a"), PopTime: 1, Offset: at}
}

// handBoth ends a claim by handing out two messages for a minute.
func (s *Service) handBoth(c *Client, claim Claim) error {
	return rig.Err(s.Hand(claim, &Delivery{Client: c, Offsets: []int64{0, 1}, Next: 2, PopTime: 1, Now: start, InvisibleMs: minuteMs}, nil))
}

func (s *Service) claim(c *Client) Claim {
	claim, _ := s.Claim(c)
	return claim
}

func TestExpiry_FollowsTheParentAndLeavesNothingBehind(t *testing.T) {
	r, s, c := open(t)
	r.Must(s.deliver(c, func() {}))
	r.Group("M", "+lite.bind.topic=P")
	s.opts.Offsets.Reset("M", queueA, 0, 1)
	r.Topic("P", "+lite.topic.expiration=60")
	s.expire(start, new(due.Plan))
	r.Topic("P", "+lite.topic.expiration=1")
	s.expire(start+minuteMs, new(due.Plan))
	r.Is(s.expiredUnread.Load(), 4) // by the slowest group
	r.Is(s.Counts(), Counts{Clients: 1, Subscriptions: 2})
	r.Is(s.opts.Offsets.Resetting(), false)
}

func TestBatch_EndsWithItsOffsetItsMessagesAndItsGroup(t *testing.T) {
	for name, event := range map[string]func(*rig.Rig, *Service){
		"commit": func(_ *rig.Rig, s *Service) {
			s.opts.Offsets.Commit([]byte("L"), []byte(queueA), 0, 1)
			s.Moved("L", queueA, false)
		},
		"made anew": func(r *rig.Rig, s *Service) {
			rig.Made(r.Store.DeleteLight([]string{queueA}, start))
			r.Put("P", "m", lightname.PropertyNames+"="+queueA)
			s.opts.Offsets.Commit([]byte("L"), []byte(queueA), 0, 0)
			s.Moved("L", queueA, false)
		},
		"purge": func(r *rig.Rig, s *Service) {
			r.Must(r.Store.Hide(map[string]int64{"P": r.Store.LogEnd()}))
			s.dropGone(start)
		},
		"parent": func(_ *rig.Rig, s *Service) { s.DeleteTopic("P") },
		"option": func(r *rig.Rig, s *Service) { r.Must(s.addAt("OFFSET", 0, "a")) },
		"group":  func(_ *rig.Rig, s *Service) { s.DeleteGroup("L") },
	} {
		r, s, c := open(t)
		r.Must(s.handBoth(c, s.claim(c)))
		s.DeleteGroup("other")
		s.Moved("L", queueA, false)             // to where it was
		s.Arrived(store.Arrival{Topic: queueA}) // late, for the first message
		r.Is(s.Lag("L"), Lag{End: 4, Messages: 4, InFlight: 2, OldestMs: start})
		event(r, s)
		assert.Equal(t, s.Counts().Batches, 0, name)
		assert.Equal(t, s.Lag("L").InFlight, 0, name)
		assert.Equal(t, len(s.groups)+len(s.byParent) == 0, name == "group", name)
	}
}

func TestAck_DuringAReadIsNotRepeated(t *testing.T) {
	r, s, c := open(t)
	r.Must(s.handBoth(c, s.claim(c)))
	s.endBatches(start+minuteMs-1, new(due.Plan))
	r.Is(s.Progress("L", queueA, 1), Progress{Deliveries: 1, InFlight: true, PopTime: 1, EndsAt: start + minuteMs})
	s.claim(c) // b
	s.endBatches(start+minuteMs, new(due.Plan))
	r.Says(s.Progress("L", queueA, 1), "Deliveries:1 Acked:false InFlight:false")
	claim := s.claim(c)
	r.Is(rig.Made(s.Ack(receipt(1))), true)
	r.Is(rig.Made(s.Ack(receipt(1))), false)
	r.Says(s.Progress("L", queueA, 1), "Acked:true")
	r.Is(s.handBoth(c, claim), ErrChanged)
	r.Is(s.claim(c).Skip, "[1]")
}

func TestClaim_KeepsALiteTopicFromOtherPopsUntilItEnds(t *testing.T) {
	r, s, c := open(t)
	s.Set(Settings{MaxSubscriptions: 2, SetTimeoutMs: minuteMs, SetCheckMs: minuteMs})
	s.Return(s.claim(c))
	r.Is(fmt.Sprint(s.Waiting("L", "P", "c")), fmt.Sprint(queueA, 0, 2))
	claim := s.claim(c)
	r.Is(s.claim(c).Name, lightname.OfLite("P", "b"))
	r.Must(s.ask(remoting.LitePartialRemove, "a"))
	r.Must(s.ask(remoting.LitePartialAdd, "a"))
	r.Is(fmt.Sprint(s.Waiting("L", "P", "c")), fmt.Sprint("P", 0, 0))
	r.Is(fmt.Sprint(s.Waiting("L", "P", "unknown")), "0 0")
	s.Start()
	s.Pause(claim)
	rig.Made(s.Settle(t.Context()))
	r.Advance(pauseMs)
	await.Until(t, "the end of the pause", func() bool { return s.Look(c).Ready })
	r.Must(s.Close())
	r.Is(len(s.paused), 0)
}

func TestSweep_OffersEachLiteTopicOnceAndFindsWhatDidNotFit(t *testing.T) {
	r, s, _ := open(t)
	w, known, _ := s.Join(r.Group("W", "+lite.bind.topic=P", "+lite.sub.wildcard=true"), []byte("w"))
	r.Is(known, true)
	r.Is(fmt.Sprint(s.Waiting("W", "P", "w")), fmt.Sprint("P", 0, 0))
	w.list().added += maxShared
	s.Arrived(store.Arrival{Topic: queueA})
	w.list().added -= maxShared
	s.sweep(new(due.Plan))
	r.Says(s.Look(w), "Ready:true Sweeping:true")
	r.Is(s.claim(w).Name, queueA)
	s.sweep(new(due.Plan))
	r.Is(w.list().length(), 1)
	r.Says(s.TopicInfo("P", "a"), `\[{ClientID:c Group:L} {ClientID:\* Group:W}\]`)
	s.DeleteGroup("W")
	r.Says(s.Look(w), "Ready:false Sweeping:false Gone:true")
}

func TestReports_DescribeTheLiteTopicsOfTheGroupsParent(t *testing.T) {
	r, s, _ := open(t)
	group := r.Groups.Get("L")
	for _, name := range []string{queueA, queueA, queueA, "%LMQ%other"} {
		r.Advance(1)
		r.Put("P", "m", lightname.PropertyNames+"="+name)
		s.opts.Offsets.Commit([]byte("L"), []byte(name), 0, 2)
	}
	r.Is(s.Lag("L"), Lag{End: 7, Messages: 5, OldestMs: start})
	r.Is(s.Lag("unknown"), Lag{})
	r.Is(fmt.Sprint((&Lag{Messages: 1, InFlight: 1, OldestMs: 3}).Ages(10)), "7 0")
	a := remoting.LiteLag{LiteTopic: "a", LagCount: 3, EarliestUnconsumedTimestamp: start + 1}
	b := remoting.LiteLag{LiteTopic: "b", LagCount: 2, EarliestUnconsumedTimestamp: start}
	r.Is(rig.Made(s.GroupInfo(group, 2)), &remoting.LiteGroupInfo{
		Group: "L", ParentTopic: "P", TotalLagCount: 5, EarliestUnconsumedTimestamp: start,
		LagCountTopK: []remoting.LiteLag{a, b}, LagTimestampTopK: []remoting.LiteLag{b, a},
	})
	assert.DeepEqual(t, s.PairInfo(group, "a"), &remoting.LiteGroupInfo{
		Group: "L", ParentTopic: "P", LiteTopic: "a", TotalLagCount: 3, EarliestUnconsumedTimestamp: start + 1,
		LiteTopicOffsetWrapper: &remoting.LiteOffsetWrapper{BrokerOffset: 5, ConsumerOffset: 2, LastTimestamp: start},
	})
	row := remoting.LiteTopicRow{LiteTopic: "a", ConsumerOffset: 2, LagCount: 3}
	row.MaxOffset, row.LastUpdateTimestamp = 5, start+3
	r.Is(rig.Made(s.List("P", group, "", 1)).Rows[0], row)
	row.EarliestUnconsumedTimestamp = start + 1
	r.Is(rig.Made(s.ListByLag(group, 1)).Rows[0], row)
	r.Says(s.ClientInfo("L", "P", "c", 1), `LastAccessTime:1900000000000 .*LiteTopicCount:2 LiteTopicSet:\[\S+\]`)
	r.Is(rig.Made(s.Unbegun()), []remoting.Backlog{{Topic: "P", LiteTopic: "b", Messages: 2}})
	r.Group("W", "+lite.bind.topic=P", "+lite.sub.wildcard=true")
	r.Is(rig.Made(s.Unbegun()), "[]")
	r.Is(rig.Made(s.ResetAll(r.Group("M", "+lite.bind.topic=P"), 0)), 0)
	r.Is(s.Lag("M"), Lag{})
	r.Is(s.PairInfo(r.Groups.Get("M"), "a").TotalLagCount, 0)
	s.opts.Offsets.Reset("L", queueA, 0, 0)
	r.Is(rig.Made(s.ResetAll(group, start+2)), 3+2)
	r.Is(s.Lag("L"), Lag{End: 7, Messages: 2, OldestMs: start + 2})
}

func TestSets_ASlaveKeepsTheLastOfItsMaster(t *testing.T) {
	r, s, _ := open(t)
	r.Group("L", "+lite.sub.model=Exclusive")
	s.opts.Standby = true
	slave := rig.Made(New(s.opts))
	r.Must(slave.ImportSets([]byte(`{"clients":[{"group":"deleted"},{"group":"L","topic":"P","clientId":"old","liteTopics":["a"]}]}`)))
	r.Disk.Full.Store(true)
	r.Says(slave.Save(), rig.Failed)
	r.Disk.Full.Store(false)
	r.Must(slave.Save())
	restarted := rig.Made(New(s.opts))
	r.Is(restarted.Counts(), Counts{})
	r.Must(restarted.Promote())
	r.Is(restarted.Counts(), Counts{Clients: 1, Subscriptions: 1})
	r.Must(restarted.ask(remoting.LitePartialAdd, "a"))
	r.Is(restarted.ClientInfo("L", "P", "old", 1).LiteTopicCount, 0)
	r.Must(s.Save())
	r.Must(s.ask(remoting.LitePartialRemove, "a", "b"))
	r.Must(s.Save())
	r.Is(s.SetsVersion(), 2)
	r.Must(slave.ImportSets(rig.Made(s.ExportSets())))
	r.Must(slave.Promote())
	r.Is(slave.Counts(), Counts{})
}

func TestPromote_ServesEveryGroupClientAndLiteTopic(t *testing.T) {
	r, master, _ := open(t)
	master.Set(Settings{MaxSubscriptions: 8})
	groups := []*subscription.Config{r.Groups.Get("L"), r.Group("M", "+lite.bind.topic=P")}
	for _, who := range [][2]string{{"L", "d"}, {"M", "c"}, {"M", "d"}} {
		r.Must(master.Subscribe(&remoting.LiteSubscription{
			Action: remoting.LitePartialAdd, Group: who[0], ClientID: who[1], Topic: "P", LiteTopicSet: []string{"a", "b"},
		}, nil))
	}
	r.Must(master.Close())
	master.opts.Standby = true
	s := rig.Made(New(master.opts))
	r.Must(s.Promote())
	r.Is(len(s.TopicInfo("P", "b").Subscriber), 4)
	var clients []*Client
	for _, group := range groups {
		c, _, _ := s.Join(group, []byte("c"))
		d, _, _ := s.Join(group, []byte("d"))
		r.Must(errors.Join(s.handBoth(c, s.claim(c)), s.handBoth(d, s.claim(d))))
		r.Is(s.Look(c).Ready || s.Look(d).Ready, false)
		r.Is(s.Lag(group.GroupName).InFlight, 4)
		clients = append(clients, c, d)
	}
	s.endBatches(start+minuteMs, new(due.Plan))
	for _, c := range clients {
		s.Pause(s.claim(c))
	}
	r.Advance(pauseMs)
	s.resumePaused(new(due.Plan))
	for _, c := range clients {
		r.Must(s.handBoth(c, s.claim(c)))
	}
	r.Is(s.Progress("M", queueA, 1).Deliveries, 2)
	s.DeleteGroup("M")
	r.Is(s.Counts(), Counts{Clients: 2, Subscriptions: 4, Batches: 2})
	r.Must(r.Store.Hide(map[string]int64{"P": r.Store.LogEnd()}))
	s.pass(start, new(due.Plan)) // the clients have been silent too
	r.Is(s.Counts(), Counts{})
}

func TestSubscribe_ChecksAndMovesEveryLiteTopic(t *testing.T) {
	r, s, _ := open(t)
	r.Says(s.ask(remoting.LitePartialAdd, "a", "c"), "quota exceeded")
	r.Says(s.ask(remoting.LiteCompleteAdd, "a", strings.Repeat("n", maxNameLength+1)), "limit is 255")
	r.Must(s.addAt("TIMESTAMP", start+1, "a", "b"))
	r.Is(s.Lag("L"), Lag{End: 4})
	r.Is(s.PairInfo(r.Groups.Get("L"), "a").EarliestUnconsumedTimestamp, -1)
	r.Topic("Q", "+message.type=LITE", "+lite.topic.expiration=1")
	r.Put("Q", "m", lightname.PropertyNames+"="+lightname.OfLite("Q", "a"))
	r.Group("W", "+lite.bind.topic=P", "+lite.sub.wildcard=true")
	s.expire(start+minuteMs, new(due.Plan))
	r.Is(s.expiredUnread.Load(), 4+1) // by W, and without a group
}

func TestSubscribe_OnlyATakeoverOrTheOwnersLeavingResetsTheOffset(t *testing.T) {
	const add, remove = remoting.LitePartialAdd, remoting.LitePartialRemove
	for _, reset := range []string{"exclusive", "unsubscribe"} {
		r, s, _ := open(t)
		s.Set(Settings{MaxSubscriptions: 3})
		r.Group("L", "+lite.sub.model=Exclusive", "+lite.sub.reset.offset."+reset+"=true")
		for _, step := range []struct{ id, action, resetBy string }{
			{"c", add, ""}, {"d", add, "exclusive"}, {"c", remove, ""}, {"c", remove, ""}, {"d", remove, "unsubscribe"}, {"c", add, ""},
		} {
			s.opts.Offsets.Commit([]byte("L"), []byte(queueA), 0, 1)
			r.Must(s.askAs(step.id, step.action, nil, "a"))
			assert.Equal(t, s.committed("L", queueA) == 0, step.resetBy == reset, "%s: %v", reset, step)
		}
	}
}

func TestBatch_LastsAsLongAsItsLastUnacknowledgedMessage(t *testing.T) {
	r, s, c := open(t)
	r.Must(s.handBoth(c, s.claim(c)))
	r.Must(s.handBoth(c, s.claim(c)))
	for _, stale := range []*Receipt{receipt(0), receipt(2)} {
		stale.PopTime++
		r.Is(rig.Made(s.Ack(stale)), false)
	}
	rig.Made(s.Hide(receipt(1), start+5, false))
	r.Is(s.Progress("L", queueA, 1), Progress{Deliveries: 1, InFlight: true, PopTime: 1, EndsAt: start + minuteMs})
	rig.Made(s.Hide(receipt(0), start+2*minuteMs, true)) // suspends both
	r.Is(s.Progress("L", queueA, 1), Progress{InFlight: true, PopTime: 1, EndsAt: start + 2*minuteMs})
	s.endBatches(start+minuteMs, new(due.Plan))
	r.Is(s.claim(c).Name, lightname.OfLite("P", "b"))
	rig.Made(s.Hide(receipt(0), start, false))
	r.Is(s.Progress("L", queueA, 1).EndsAt, start+2*minuteMs)
	rig.Made(s.Ack(receipt(1)))
	r.Must(s.deliver(c, func() {}))
	r.Is(s.Progress("L", queueA, 0).Deliveries, 1)
}

func TestRepeat_EndsOnlyTheBatchesOfTheLastAttempt(t *testing.T) {
	r, s, c := open(t)
	for _, attempt := range []string{"earlier", "last"} {
		rig.Made(s.Hand(s.claim(c), &Delivery{Client: c, Attempt: attempt, Offsets: []int64{0}, Next: 1, InvisibleMs: 1}, nil))
	}
	s.Repeat(c, "earlier")
	s.Repeat(c, "last")
	r.Is(s.Lag("L").InFlight, 1)
	r.Must(s.ask(remoting.LiteCompleteRemove))
	r.Says(s.Progress("L", queueA, 0), "Deliveries:1 Acked:false InFlight:false")
}

func TestPurge_LeavesTheRestOfABatchOut(t *testing.T) {
	r, s, c := open(t)
	r.Must(s.handBoth(c, s.claim(c)))
	r.Must(r.Store.Hide(map[string]int64{"P": int64(r.At(0).Size)}))
	s.dropGone(start)
	r.Is(s.Lag("L"), Lag{End: 4, Messages: 3, InFlight: 1, OldestMs: start})
}

func TestTimes_APopKeepsItsClientAndAStartDelaysExpiry(t *testing.T) {
	r, s, _ := open(t)
	r.Advance(minuteMs)
	_, _, err := s.Join(r.Groups.Get("L"), []byte("c"))
	r.Must(err)
	s.dropSilent(new(due.Plan))
	r.Is(s.Counts().Clients, 1)
	s.opts.MinIdleMs = 5
	s = rig.Made(New(s.opts))
	for late, want := range []int{0, 1} {
		s.expire(start+minuteMs+4+int64(late), new(due.Plan))
		r.Is(r.Logged("expired with unread"), want)
	}
}

func TestLag_ALargeMeasurementIsReusedUnlessItsZeroIsDoubted(t *testing.T) {
	r, s, _ := open(t)
	for _, c := range []struct{ resetTo, reused, doubted int64 }{{-1, 4, 4}, {0, 0, 4}} {
		s.Lag("L")
		s.lags.until = r.Clock.NowMillis() + 1
		rig.Made(s.ResetAll(r.Groups.Get("L"), c.resetTo))
		r.Is(s.Lag("L").Messages, c.reused)
		s.DoubtNoLag()
		r.Is(s.Lag("L").Messages, c.doubted)
		r.Advance(1)
	}
}
