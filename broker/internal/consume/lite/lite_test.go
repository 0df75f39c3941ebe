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
	"github.com/wheelmq/wheelmq/internal/testing/require"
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
	s := require.Value(New(Options{
		Store: r.Store, Topics: r.Topics, Groups: r.Groups, Polls: r.Polls(), Config: r.Config, Clock: r.Clock, WireClock: r.Clock, Log: r.Log,
		Offsets:       require.Value(offset.New(offset.Options{Clock: r.Clock, WireClock: r.Clock, Log: r.Log, Config: r.Config, Light: light}))(t),
		OffsetReplays: light.Replays,
		Due:           func() {}, EachOffset: light.Each, Differences: r.Differences, Settings: Settings{MaxSubscriptions: 2, ExpiryCheckMs: 1000},
	}))(t)
	c, _, err := s.Join(r.Group("L", "+lite.bind.topic=P"), []byte("c"))
	require.NoError(t, errors.Join(err, s.ask(remoting.LitePartialAdd, "a", "b")))
	return r, s, c
}

func TestLag_OnASlaveFollowsOffsetsThatAreAppliedLate(t *testing.T) {
	r, master, _ := open(t)
	opts := lightoffset.Options{Store: r.Store, WireClock: r.Clock, Log: r.Log, Standby: true}
	light, o := lightoffset.New(opts), master.opts
	o.Offsets = require.Value(offset.New(offset.Options{Clock: r.Clock, WireClock: r.Clock, Log: r.Log, Config: r.Config, Light: light}))(t)
	o.Standby, o.EachOffset, o.OffsetReplays = true, light.Each, light.Replays
	slave := require.Value(New(o))(t)
	master.opts.Offsets.Commit([]byte("L"), []byte(queueA), 0, 1)
	require.NoError(t, master.opts.Offsets.SaveAll())
	require.Equal(t, slave.Lag("L").Messages, 0, "before the offset is applied")
	require.NoError(t, light.Promote())
	require.Equal(t, slave.Lag("L").Messages, 1, "after the offset is applied")
}

func TestLag_FollowsTheInvisibleTime(t *testing.T) {
	_, s, c := open(t)
	require.NoError(t, s.deliver(c, func() {}))
	require.Equal(t, s.Lag("L").InFlight, 1)
	s.endBatches(1, new(due.Plan))
	require.Equal(t, s.Lag("L").InFlight, 0, "after it has ended")
	require.True(t, require.Value(s.Hide(receipt(0), clock.Never, false))(t))
	require.Equal(t, s.Lag("L").InFlight, 1, "after a late renewal")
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
	r.Step("a partial add beyond the quota is rejected", func(t *testing.T) {
		require.ErrorContains(t, s.ask(remoting.LitePartialAdd, "c"), "quota exceeded")
	})
	r.Step("a complete set and a repeated name pass the quota", func(t *testing.T) {
		require.NoError(t, s.ask(remoting.LiteCompleteAdd, "a", "b", strings.Repeat("n", maxNameLength)))
		require.NoError(t, s.ask(remoting.LitePartialAdd, "a"))
	})
	r.Step("a lite topic's name has a length limit", func(t *testing.T) {
		require.ErrorContains(t, s.ask(remoting.LiteCompleteAdd, strings.Repeat("n", maxNameLength+1)), "limit is 255")
	})
	r.Step("at the ceiling new subscriptions and clients are rejected", func(t *testing.T) {
		s.subscriptions = minCeiling - s.clients
		require.ErrorContains(t, s.ask(remoting.LiteCompleteAdd, "c"), "raise maxLite")
		for length, want := range map[int]string{maxNameLength: "raise maxLite", maxNameLength + 1: "limit is 255"} {
			_, _, err := s.Join(r.Groups.Get("L"), make([]byte, length))
			require.ErrorMatches(t, err, want)
		}
		require.ErrorContains(t, s.Subscribe(&remoting.LiteSubscription{Action: remoting.LiteCompleteAdd, Group: "L"}, nil), "raise maxLite")
	})
	r.Step("an ack outside the batch is rejected", func(t *testing.T) {
		require.NoError(t, s.deliver(c, func() {}))
		require.NoError(t, rig.Err(s.Hide(receipt(2), 0, false)))
		for at, want := range map[int64]error{-1: errBeyondEnd, 2: errNotInBatch, 3: errBeyondEnd} {
			require.Equal(t, rig.Err(s.Ack(receipt(at))), want, "offset %d", at)
		}
	})
	r.Step("a lite topic without room for its offset is paused", func(t *testing.T) {
		require.Equal[error](t, s.deliver(c, func() {}), errNoOffset)
		for _, ready := range []bool{false, true} {
			s.resumePaused(new(due.Plan))
			require.Equal(t, s.Look(c).Ready, ready)
			r.Advance(pauseMs)
		}
	})
}

func TestHand_RefusesWhatHasChangedDuringTheRead(t *testing.T) {
	for name, during := range map[string]func(*Service) error{
		"the client unsubscribes":     func(s *Service) error { return s.ask(remoting.LiteCompleteRemove) },
		"the message is acknowledged": func(s *Service) error { return rig.Err(s.Ack(receipt(0))) },
		"its invisible time changes":  func(s *Service) error { return rig.Err(s.Hide(receipt(0), clock.Never, false)) },
		"the lite topic is recreated": func(s *Service) error {
			defer s.opts.Store.Put(rig.Record("P", "anew", lightname.PropertyNames+"="+queueA), nil)
			return s.opts.Store.DeleteTopic(queueA)
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, s, c := open(t)
			require.NoError(t, errors.Join(s.ask(remoting.LitePartialRemove, "b"), s.deliver(c, func() {})))
			s.endBatches(1, new(due.Plan))
			require.Equal(t, s.deliver(c, func() { require.NoError(t, during(s)) }), ErrChanged)
			require.Equal(t, c.group.claimed, 0)
		})
	}
}

func TestFailures_AreReportedAndExpiryIsRetried(t *testing.T) {
	r, s, _ := open(t)
	r.Step("a refused expiry is logged", func(t *testing.T) {
		r.Advance(minuteMs)
		r.Store.Seal(rig.ErrFailed)
		s.expire(r.Clock.NowMillis(), new(due.Plan))
		require.Equal(t, r.Logged("cannot remove"), 1)
	})
	r.Step("the next check repeats it", func(t *testing.T) {
		r.Store.Seal(nil)
		s.expire(r.Clock.NowMillis()+1000, new(due.Plan))
		require.Equal(t, s.expiredUnread.Load(), 4)
	})

	r.Step("malformed subscriptions of a master are rejected", func(t *testing.T) {
		require.ErrorContains(t, s.ImportSets([]byte("{")), "JSON")
	})
	r.Step("a corrupt file of subscriptions is logged at the start", func(t *testing.T) {
		require.NoError(t, r.Store.WriteFile("config/"+setsFile, []byte("{")))
		require.Value(New(s.opts))(t)
		require.Equal(t, r.Logged("cannot read"), 1)
	})
	r.Step("a failed save at the stop is reported", func(t *testing.T) {
		r.Disk.Full.Store(true)
		require.ErrorContains(t, s.Close(), rig.Failed)
	})
}

func TestSubscribe_AnOptionStaysWithinTheLiteTopic(t *testing.T) {
	r, s, _ := open(t)
	for _, c := range []struct {
		name, kind  string
		value, want int64
	}{
		{"TAIL_N steps back from the end", "TAIL_N", 1, 1},
		{"a negative TAIL_N keeps the offset", "TAIL_N", -1, 1},
		{"the policy LAST keeps the offset", "POLICY", remoting.LitePolicyLast, 1},
		{"TAIL_N steps back from an existing offset", "TAIL_N", 1, 0},
		{"OFFSET stops at the end", "OFFSET", 9, 2},
		{"TAIL_N stops at the start", "TAIL_N", 9, 0},
		{"the policy MAX moves to the end", "POLICY", remoting.LitePolicyMax, 2},
		{"TIMESTAMP finds the first message of its time", "TIMESTAMP", start, 0},
		{"OFFSET sets the offset", "OFFSET", 1, 1},
		{"the policy MIN moves to the start", "POLICY", remoting.LitePolicyMin, 0},
		{"a negative OFFSET stays within the queue", "OFFSET", -5, 0},
	} {
		r.Step(c.name, func(t *testing.T) {
			require.NoError(t, s.addAt(c.kind, c.value, "a"))
			assert.Equal(t, s.committed("L", queueA), c.want)
		})
	}
	r.Step("unknown actions and options are rejected", func(t *testing.T) {
		for _, err := range []error{s.ask("ADD"), s.addAt("POLICY", 3), s.addAt("POLICY", -1), s.addAt("HEAD", 0)} {
			require.ErrorMatches(t, err, fmt.Sprint("code ", remoting.IllegalOperation, ".* is unknown"))
		}
	})
	r.Step("a client ID has a length limit", func(t *testing.T) {
		require.ErrorContains(t, s.askAs(strings.Repeat("c", maxNameLength+1), remoting.LitePartialAdd, nil), "limit is 255")
	})
	r.Step("repeated and blank names are ignored", func(t *testing.T) {
		require.NoError(t, s.ask(remoting.LiteCompleteAdd, "a", "a", " "))
		require.NoError(t, s.ask(remoting.LitePartialAdd, " "))
		require.Equal(t, s.Counts().Subscriptions, 1)
	})
	r.Step("a timestamp sets no offset in a lite topic without messages", func(t *testing.T) {
		require.NoError(t, s.addAt("TIMESTAMP", start, "unborn"))
		require.Equal(t, s.committed("L", lightname.OfLite("P", "unborn")), offset.None)
	})
	r.Step("a wildcard group has no subscriptions", func(t *testing.T) {
		r.Group("L", "+lite.sub.wildcard=true")
		require.ErrorContains(t, s.ask(remoting.LitePartialAdd, "a"), "not supported")
		require.NoError(t, s.ask(remoting.LiteCompleteAdd, "a"))
		require.Equal(t, s.Counts().Subscriptions, 0)
	})
	r.Step("a disabled or unknown group cannot subscribe, but removal works", func(t *testing.T) {
		require.NoError(t, r.Groups.Update(subscription.Config{GroupName: "L"}))
		require.ErrorContains(t, s.ask(remoting.LitePartialAdd, "a"), "not allowed to consume")
		require.ErrorContains(t, s.Subscribe(&remoting.LiteSubscription{Action: remoting.LitePartialAdd, Group: "unknown"}, nil), "not allowed to consume")
		require.NoError(t, s.ask(remoting.LitePartialRemove, "a"))
	})
}

func TestTimes_ASilentClientKeepsItsBatchAndANewMasterDelaysExpiry(t *testing.T) {
	r, s, c := open(t)
	s.Set(Settings{SetTimeoutMs: minuteMs, MinIdleMs: 2 * minuteMs})
	r.Step("MinIdleMs overrides a shorter expiration", func(t *testing.T) {
		require.Equal(t, s.idleMs(r.Topics.GetString("P")), 2*minuteMs)
	})
	claim, _ := s.Claim(c)
	s.Return(claim) // keeps its turn
	require.NoError(t, s.deliver(c, func() {}))
	s.Repeat(c, "") // names no attempt
	r.Step("a silent client is dropped after the timeout", func(t *testing.T) {
		for _, ms := range []int64{minuteMs, 1} {
			r.Advance(ms)
			s.dropSilent(new(due.Plan))
			require.Equal(t, s.Look(c).Gone, ms == 1)
		}
	})
	r.Step("its batch stays in flight", func(t *testing.T) {
		require.True(t, s.Progress("L", claim.Name, 0).InFlight)
	})
	r.Step("a new master waits MinIdleMs before it expires anything", func(t *testing.T) {
		require.NoError(t, s.Promote())
		for late, want := range []int64{0, 2} {
			s.expire(r.Clock.NowMillis()+2*minuteMs-1+int64(late), new(due.Plan))
			require.Equal(t, s.expired.Load(), want)
		}
	})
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
	require.NoError(t, s.deliver(c, func() {}))
	r.Group("M", "+lite.bind.topic=P")
	s.opts.Offsets.Reset("M", queueA, 0, 1)
	r.Topic("P", "+lite.topic.expiration=60")
	s.expire(start, new(due.Plan))
	r.Topic("P", "+lite.topic.expiration=1")
	s.expire(start+minuteMs, new(due.Plan))
	t.Run("the parent's new expiration applies and unread messages are counted", func(t *testing.T) {
		require.Equal(t, s.expiredUnread.Load(), 4) // by the slowest group
	})
	t.Run("no batch or pending reset is left", func(t *testing.T) {
		require.DeepEqual(t, s.Counts(), Counts{Clients: 1, Subscriptions: 2})
		require.False(t, s.opts.Offsets.Resetting())
	})
}

func TestBatch_EndsWithItsOffsetItsMessagesAndItsGroup(t *testing.T) {
	for name, event := range map[string]func(*rig.Rig, *Service){
		"commit": func(_ *rig.Rig, s *Service) {
			s.opts.Offsets.Commit([]byte("L"), []byte(queueA), 0, 1)
			s.Moved("L", queueA, false)
		},
		"made anew": func(r *rig.Rig, s *Service) {
			require.Value(r.Store.DeleteLight([]string{queueA}, start))(r)
			r.Put("P", "m", lightname.PropertyNames+"="+queueA)
			s.opts.Offsets.Commit([]byte("L"), []byte(queueA), 0, 0)
			s.Moved("L", queueA, false)
		},
		"purge": func(r *rig.Rig, s *Service) {
			require.NoError(r, r.Store.Hide(map[string]int64{"P": r.Store.LogEnd()}))
			s.dropGone(start)
		},
		"parent": func(_ *rig.Rig, s *Service) { s.DeleteTopic("P") },
		"option": func(r *rig.Rig, s *Service) { require.NoError(r, s.addAt("OFFSET", 0, "a")) },
		"group":  func(_ *rig.Rig, s *Service) { s.DeleteGroup("L") },
	} {
		t.Run(name, func(t *testing.T) {
			r, s, c := open(t)
			require.NoError(t, s.handBoth(c, s.claim(c)))
			s.DeleteGroup("other")
			s.Moved("L", queueA, false)             // to where it was
			s.Arrived(store.Arrival{Topic: queueA}) // late, for the first message
			require.DeepEqual(t, s.Lag("L"), Lag{End: 4, Messages: 4, InFlight: 2, OldestMs: start})
			event(r, s)
			assert.Equal(t, s.Counts().Batches, 0, "batches")
			assert.Equal(t, s.Lag("L").InFlight, 0, "messages in flight")
			assert.Equal(t, len(s.groups)+len(s.byParent) == 0, name == "group", "the group is forgotten")
		})
	}
}

func wantDeliveredOnceAndDue(t *testing.T, p Progress) {
	t.Helper()
	require.Equal(t, p.Deliveries, 1, "deliveries")
	require.False(t, p.Acked, "acknowledged")
	require.False(t, p.InFlight, "in flight")
}

func TestAck_DuringAReadIsNotRepeated(t *testing.T) {
	r, s, c := open(t)
	require.NoError(t, s.handBoth(c, s.claim(c)))
	r.Step("a batch is in flight until its invisible time ends", func(t *testing.T) {
		s.endBatches(start+minuteMs-1, new(due.Plan))
		require.DeepEqual(t, s.Progress("L", queueA, 1), Progress{Deliveries: 1, InFlight: true, PopTime: 1, EndsAt: start + minuteMs})
	})
	r.Step("afterwards it is due again", func(t *testing.T) {
		s.claim(c) // b
		s.endBatches(start+minuteMs, new(due.Plan))
		wantDeliveredOnceAndDue(t, s.Progress("L", queueA, 1))
	})
	claim := s.claim(c)
	r.Step("a late ack counts once", func(t *testing.T) {
		require.True(t, require.Value(s.Ack(receipt(1)))(t))
		require.False(t, require.Value(s.Ack(receipt(1)))(t))
		require.True(t, s.Progress("L", queueA, 1).Acked)
	})
	r.Step("the read is repeated without the acknowledged message", func(t *testing.T) {
		require.Equal(t, s.handBoth(c, claim), ErrChanged)
		require.EqualSlices(t, s.claim(c).Skip, []int64{1})
	})
}

// An offer is the result of Service.Waiting.
type offer struct {
	name     string
	from, to int64
}

func offerOf(name string, from, to int64) offer { return offer{name: name, from: from, to: to} }

func TestClaim_KeepsALiteTopicFromOtherPopsUntilItEnds(t *testing.T) {
	r, s, c := open(t)
	s.Set(Settings{MaxSubscriptions: 2, SetTimeoutMs: minuteMs, SetCheckMs: minuteMs})
	r.Step("a returned lite topic keeps its turn", func(t *testing.T) {
		s.Return(s.claim(c))
		require.Equal(t, offerOf(s.Waiting("L", "P", "c")), offer{name: queueA, from: 0, to: 2})
	})
	claim := s.claim(c)
	r.Step("the next pop gets another lite topic", func(t *testing.T) {
		require.Equal(t, s.claim(c).Name, lightname.OfLite("P", "b"))
	})
	r.Step("subscribing again does not end a claim", func(t *testing.T) {
		require.NoError(t, s.ask(remoting.LitePartialRemove, "a"))
		require.NoError(t, s.ask(remoting.LitePartialAdd, "a"))
		require.Equal(t, offerOf(s.Waiting("L", "P", "c")), offer{name: "P"})
	})
	r.Step("nothing waits for an unknown client", func(t *testing.T) {
		require.Equal(t, offerOf(s.Waiting("L", "P", "unknown")), offer{})
	})
	r.Step("a paused lite topic is offered after the pause", func(t *testing.T) {
		s.Start()
		s.Pause(claim)
		require.Value(s.Settle(t.Context()))(t)
		r.Advance(pauseMs)
		await.Until(t, "the end of the pause", func() bool { return s.Look(c).Ready })
		require.NoError(t, s.Close())
		require.Len(t, s.paused, 0)
	})
}

func TestSweep_OffersEachLiteTopicOnceAndFindsWhatDidNotFit(t *testing.T) {
	r, s, _ := open(t)
	w, known, _ := s.Join(r.Group("W", "+lite.bind.topic=P", "+lite.sub.wildcard=true"), []byte("w"))
	r.Step("a wildcard client is known at once and waits for the sweep", func(t *testing.T) {
		require.True(t, known)
		require.Equal(t, offerOf(s.Waiting("W", "P", "w")), offer{name: "P"})
	})
	r.Step("the sweep finds a lite topic that did not fit in the list", func(t *testing.T) {
		w.list().added += maxShared
		s.Arrived(store.Arrival{Topic: queueA})
		w.list().added -= maxShared
		s.sweep(new(due.Plan))
		require.True(t, s.Look(w).Ready)
		require.True(t, s.Look(w).Sweeping)
		require.Equal(t, s.claim(w).Name, queueA)
	})
	r.Step("a second sweep adds no duplicate", func(t *testing.T) {
		s.sweep(new(due.Plan))
		require.Equal(t, w.list().length(), 1)
	})
	r.Step("a wildcard group is listed as a subscriber", func(t *testing.T) {
		require.EqualSlices(t, s.TopicInfo("P", "a").Subscriber, []remoting.LiteSubscriber{{ClientID: "c", Group: "L"}, {ClientID: "*", Group: "W"}})
	})
	r.Step("deleting the group drops its client", func(t *testing.T) {
		s.DeleteGroup("W")
		require.False(t, s.Look(w).Ready)
		require.False(t, s.Look(w).Sweeping)
		require.True(t, s.Look(w).Gone)
	})
}

func TestReports_DescribeTheLiteTopicsOfTheGroupsParent(t *testing.T) {
	r, s, _ := open(t)
	group := r.Groups.Get("L")
	for _, name := range []string{queueA, queueA, queueA, "%LMQ%other"} {
		r.Advance(1)
		r.Put("P", "m", lightname.PropertyNames+"="+name)
		s.opts.Offsets.Commit([]byte("L"), []byte(name), 0, 2)
	}
	r.Step("the lag sums the parent's lite topics only", func(t *testing.T) {
		require.DeepEqual(t, s.Lag("L"), Lag{End: 7, Messages: 5, OldestMs: start})
		require.DeepEqual(t, s.Lag("unknown"), Lag{})
	})
	t.Run("a message in flight ages as unread but not as undelivered", func(t *testing.T) {
		unread, undelivered := (&Lag{Messages: 1, InFlight: 1, OldestMs: 3}).Ages(10)
		require.Equal(t, unread, 7)
		require.Equal(t, undelivered, 0)
	})
	r.Step("GroupInfo ranks lite topics by lag and by age", func(t *testing.T) {
		a := remoting.LiteLag{LiteTopic: "a", LagCount: 3, EarliestUnconsumedTimestamp: start + 1}
		b := remoting.LiteLag{LiteTopic: "b", LagCount: 2, EarliestUnconsumedTimestamp: start}
		require.DeepEqual(t, require.Value(s.GroupInfo(group, 2))(t), &remoting.LiteGroupInfo{
			Group: "L", ParentTopic: "P", TotalLagCount: 5, EarliestUnconsumedTimestamp: start,
			LagCountTopK: []remoting.LiteLag{a, b}, LagTimestampTopK: []remoting.LiteLag{b, a},
		})
	})
	r.Step("PairInfo describes one lite topic", func(t *testing.T) {
		assert.DeepEqual(t, s.PairInfo(group, "a"), &remoting.LiteGroupInfo{
			Group: "L", ParentTopic: "P", LiteTopic: "a", TotalLagCount: 3, EarliestUnconsumedTimestamp: start + 1,
			LiteTopicOffsetWrapper: &remoting.LiteOffsetWrapper{BrokerOffset: 5, ConsumerOffset: 2, LastTimestamp: start},
		})
	})
	r.Step("the lists show offsets and lag", func(t *testing.T) {
		row := remoting.LiteTopicRow{LiteTopic: "a", ConsumerOffset: 2, LagCount: 3}
		row.MaxOffset, row.LastUpdateTimestamp = 5, start+3
		require.DeepEqual(t, require.Value(s.List("P", group, "", 1))(t).Rows[0], row)
		row.EarliestUnconsumedTimestamp = start + 1
		require.DeepEqual(t, require.Value(s.ListByLag(group, 1))(t).Rows[0], row)
	})
	r.Step("ClientInfo counts all lite topics and lists up to the limit", func(t *testing.T) {
		info := s.ClientInfo("L", "P", "c", 1)
		require.Equal(t, info.LastAccessTime, start)
		require.Equal(t, info.LiteTopicCount, 2)
		require.Len(t, info.LiteTopicSet, 1)
		require.NotEqual(t, info.LiteTopicSet[0], "")
	})
	r.Step("a lite topic without an offset is unbegun unless a wildcard group reads it", func(t *testing.T) {
		require.DeepEqual(t, require.Value(s.Unbegun())(t), []remoting.Backlog{{Topic: "P", LiteTopic: "b", Messages: 2}})
		r.Group("W", "+lite.bind.topic=P", "+lite.sub.wildcard=true")
		require.Len(t, require.Value(s.Unbegun())(t), 0)
	})
	r.Step("a group without subscriptions has no lag", func(t *testing.T) {
		require.Equal(t, require.Value(s.ResetAll(r.Group("M", "+lite.bind.topic=P"), 0))(t), 0)
		require.DeepEqual(t, s.Lag("M"), Lag{})
		require.Equal(t, s.PairInfo(r.Groups.Get("M"), "a").TotalLagCount, 0)
	})
	r.Step("ResetAll moves every lite topic and overrides a pending reset", func(t *testing.T) {
		s.opts.Offsets.Reset("L", queueA, 0, 0)
		require.Equal(t, require.Value(s.ResetAll(group, start+2))(t), 3+2)
		require.DeepEqual(t, s.Lag("L"), Lag{End: 7, Messages: 2, OldestMs: start + 2})
	})
}

func TestSets_ASlaveKeepsTheLastOfItsMaster(t *testing.T) {
	r, s, _ := open(t)
	r.Group("L", "+lite.sub.model=Exclusive")
	s.opts.Standby = true
	slave := require.Value(New(s.opts))(t)
	require.NoError(t, slave.ImportSets([]byte(`{"clients":[{"group":"deleted"},{"group":"L","topic":"P","clientId":"old","liteTopics":["a"]}]}`)))
	r.Step("a failed save can be repeated", func(t *testing.T) {
		r.Disk.Full.Store(true)
		require.ErrorContains(t, slave.Save(), rig.Failed)
		r.Disk.Full.Store(false)
		require.NoError(t, slave.Save())
	})
	restarted := require.Value(New(s.opts))(t)
	r.Step("saved subscriptions take effect at the promotion, without deleted groups", func(t *testing.T) {
		require.DeepEqual(t, restarted.Counts(), Counts{})
		require.NoError(t, restarted.Promote())
		require.DeepEqual(t, restarted.Counts(), Counts{Clients: 1, Subscriptions: 1})
	})
	r.Step("a restored exclusive subscription can be taken over", func(t *testing.T) {
		require.NoError(t, restarted.ask(remoting.LitePartialAdd, "a"))
		require.Equal(t, restarted.ClientInfo("L", "P", "old", 1).LiteTopicCount, 0)
	})
	r.Step("each saved change raises the version", func(t *testing.T) {
		require.NoError(t, s.Save())
		require.NoError(t, s.ask(remoting.LitePartialRemove, "a", "b"))
		require.NoError(t, s.Save())
		require.Equal(t, s.SetsVersion(), 2)
	})
	r.Step("an empty export replaces the earlier subscriptions", func(t *testing.T) {
		require.NoError(t, slave.ImportSets(require.Value(s.ExportSets())(t)))
		require.NoError(t, slave.Promote())
		require.DeepEqual(t, slave.Counts(), Counts{})
	})
}

func TestPromote_ServesEveryGroupClientAndLiteTopic(t *testing.T) {
	r, master, _ := open(t)
	master.Set(Settings{MaxSubscriptions: 8})
	groups := []*subscription.Config{r.Groups.Get("L"), r.Group("M", "+lite.bind.topic=P")}
	for _, who := range [][2]string{{"L", "d"}, {"M", "c"}, {"M", "d"}} {
		require.NoError(t, master.Subscribe(&remoting.LiteSubscription{
			Action: remoting.LitePartialAdd, Group: who[0], ClientID: who[1], Topic: "P", LiteTopicSet: []string{"a", "b"},
		}, nil))
	}
	require.NoError(t, master.Close())
	master.opts.Standby = true
	s := require.Value(New(master.opts))(t)
	require.NoError(t, s.Promote())
	r.Step("every subscriber is restored", func(t *testing.T) {
		require.Len(t, s.TopicInfo("P", "b").Subscriber, 4)
	})
	var clients []*Client
	r.Step("the clients of a group share its lite topics", func(t *testing.T) {
		for _, group := range groups {
			c, _, _ := s.Join(group, []byte("c"))
			d, _, _ := s.Join(group, []byte("d"))
			require.NoError(t, errors.Join(s.handBoth(c, s.claim(c)), s.handBoth(d, s.claim(d))))
			require.False(t, s.Look(c).Ready)
			require.False(t, s.Look(d).Ready)
			require.Equal(t, s.Lag(group.GroupName).InFlight, 4)
			clients = append(clients, c, d)
		}
	})
	r.Step("every batch is delivered again after its timeout and a pause", func(t *testing.T) {
		s.endBatches(start+minuteMs, new(due.Plan))
		for _, c := range clients {
			s.Pause(s.claim(c))
		}
		r.Advance(pauseMs)
		s.resumePaused(new(due.Plan))
		for _, c := range clients {
			require.NoError(t, s.handBoth(c, s.claim(c)))
		}
		require.Equal(t, s.Progress("M", queueA, 1).Deliveries, 2)
	})
	r.Step("deleting one group leaves the other", func(t *testing.T) {
		s.DeleteGroup("M")
		require.DeepEqual(t, s.Counts(), Counts{Clients: 2, Subscriptions: 4, Batches: 2})
	})
	r.Step("a pass drops all purged batches and silent clients", func(t *testing.T) {
		require.NoError(t, r.Store.Hide(map[string]int64{"P": r.Store.LogEnd()}))
		s.pass(start, new(due.Plan)) // the clients have been silent too
		require.DeepEqual(t, s.Counts(), Counts{})
	})
}

func TestSubscribe_ChecksAndMovesEveryLiteTopic(t *testing.T) {
	r, s, _ := open(t)
	r.Step("the limits apply to each name of a request", func(t *testing.T) {
		require.ErrorContains(t, s.ask(remoting.LitePartialAdd, "a", "c"), "quota exceeded")
		require.ErrorContains(t, s.ask(remoting.LiteCompleteAdd, "a", strings.Repeat("n", maxNameLength+1)), "limit is 255")
	})
	r.Step("an offset option moves each lite topic", func(t *testing.T) {
		require.NoError(t, s.addAt("TIMESTAMP", start+1, "a", "b"))
		require.DeepEqual(t, s.Lag("L"), Lag{End: 4})
		require.Equal(t, s.PairInfo(r.Groups.Get("L"), "a").EarliestUnconsumedTimestamp, -1)
	})
	r.Step("expiry covers each parent", func(t *testing.T) {
		r.Topic("Q", "+message.type=LITE", "+lite.topic.expiration=1")
		r.Put("Q", "m", lightname.PropertyNames+"="+lightname.OfLite("Q", "a"))
		r.Group("W", "+lite.bind.topic=P", "+lite.sub.wildcard=true")
		s.expire(start+minuteMs, new(due.Plan))
		require.Equal(t, s.expiredUnread.Load(), 4+1) // by W, and without a group
	})
}

func TestSubscribe_OnlyATakeoverOrTheOwnersLeavingResetsTheOffset(t *testing.T) {
	const add, remove = remoting.LitePartialAdd, remoting.LitePartialRemove
	for _, reset := range []string{"exclusive", "unsubscribe"} {
		t.Run("reset on "+reset, func(t *testing.T) {
			r, s, _ := open(t)
			s.Set(Settings{MaxSubscriptions: 3})
			r.Group("L", "+lite.sub.model=Exclusive", "+lite.sub.reset.offset."+reset+"=true")
			for _, step := range []struct{ id, action, resetBy string }{
				{"c", add, ""}, {"d", add, "exclusive"}, {"c", remove, ""}, {"c", remove, ""}, {"d", remove, "unsubscribe"}, {"c", add, ""},
			} {
				s.opts.Offsets.Commit([]byte("L"), []byte(queueA), 0, 1)
				require.NoError(t, s.askAs(step.id, step.action, nil, "a"))
				assert.Equal(t, s.committed("L", queueA) == 0, step.resetBy == reset, "%s: %v", reset, step)
			}
		})
	}
}

func TestBatch_LastsAsLongAsItsLastUnacknowledgedMessage(t *testing.T) {
	r, s, c := open(t)
	require.NoError(t, s.handBoth(c, s.claim(c)))
	require.NoError(t, s.handBoth(c, s.claim(c)))
	r.Step("an ack with another pop time is ignored", func(t *testing.T) {
		for _, stale := range []*Receipt{receipt(0), receipt(2)} {
			stale.PopTime++
			require.False(t, require.Value(s.Ack(stale))(t))
		}
	})
	r.Step("a shorter time for one message does not shorten the batch", func(t *testing.T) {
		require.Value(s.Hide(receipt(1), start+5, false))(t)
		require.DeepEqual(t, s.Progress("L", queueA, 1), Progress{Deliveries: 1, InFlight: true, PopTime: 1, EndsAt: start + minuteMs})
	})
	r.Step("a longer time for one message extends the batch", func(t *testing.T) {
		require.Value(s.Hide(receipt(0), start+2*minuteMs, true))(t) // suspends both
		require.DeepEqual(t, s.Progress("L", queueA, 1), Progress{InFlight: true, PopTime: 1, EndsAt: start + 2*minuteMs})
		s.endBatches(start+minuteMs, new(due.Plan))
		require.Equal(t, s.claim(c).Name, lightname.OfLite("P", "b"))
	})
	r.Step("the extension still holds for the other message", func(t *testing.T) {
		require.Value(s.Hide(receipt(0), start, false))(t)
		require.Equal(t, s.Progress("L", queueA, 1).EndsAt, start+2*minuteMs)
	})
	r.Step("its ack ends the batch, and a suspended delivery is not counted", func(t *testing.T) {
		require.Value(s.Ack(receipt(1)))(t)
		require.NoError(t, s.deliver(c, func() {}))
		require.Equal(t, s.Progress("L", queueA, 0).Deliveries, 1)
	})
}

func TestRepeat_EndsOnlyTheBatchesOfTheLastAttempt(t *testing.T) {
	r, s, c := open(t)
	for _, attempt := range []string{"earlier", "last"} {
		require.Value(s.Hand(s.claim(c), &Delivery{Client: c, Attempt: attempt, Offsets: []int64{0}, Next: 1, InvisibleMs: 1}, nil))(t)
	}
	r.Step("the batch of an earlier attempt stays in flight", func(t *testing.T) {
		s.Repeat(c, "earlier")
		s.Repeat(c, "last")
		require.Equal(t, s.Lag("L").InFlight, 1)
	})
	r.Step("it ends when its client unsubscribes", func(t *testing.T) {
		require.NoError(t, s.ask(remoting.LiteCompleteRemove))
		wantDeliveredOnceAndDue(t, s.Progress("L", queueA, 0))
	})
}

func TestPurge_LeavesTheRestOfABatchOut(t *testing.T) {
	r, s, c := open(t)
	require.NoError(t, s.handBoth(c, s.claim(c)))
	require.NoError(t, r.Store.Hide(map[string]int64{"P": int64(r.At(0).Size)}))
	s.dropGone(start)
	require.DeepEqual(t, s.Lag("L"), Lag{End: 4, Messages: 3, InFlight: 1, OldestMs: start})
}

func TestTimes_APopKeepsItsClientAndAStartDelaysExpiry(t *testing.T) {
	r, s, _ := open(t)
	r.Step("a pop counts as a sign of life", func(t *testing.T) {
		r.Advance(minuteMs)
		_, _, err := s.Join(r.Groups.Get("L"), []byte("c"))
		require.NoError(t, err)
		s.dropSilent(new(due.Plan))
		require.Equal(t, s.Counts().Clients, 1)
	})
	r.Step("nothing expires within MinIdleMs of a start", func(t *testing.T) {
		s.opts.MinIdleMs = 5
		s = require.Value(New(s.opts))(t)
		for late, want := range []int{0, 1} {
			s.expire(start+minuteMs+4+int64(late), new(due.Plan))
			require.Equal(t, r.Logged("expired with unread"), want)
		}
	})
}

func TestLag_ALargeMeasurementIsReusedUnlessItsZeroIsDoubted(t *testing.T) {
	r, s, _ := open(t)
	for _, c := range []struct {
		name                     string
		resetTo, reused, doubted int64
	}{
		{name: "a lag above zero is reused despite a doubt", resetTo: -1, reused: 4, doubted: 4},
		{name: "a lag of zero is measured again", resetTo: 0, reused: 0, doubted: 4},
	} {
		r.Step(c.name, func(t *testing.T) {
			s.Lag("L")
			s.lags.until = r.Clock.NowMillis() + 1
			require.Value(s.ResetAll(r.Groups.Get("L"), c.resetTo))(t)
			require.Equal(t, s.Lag("L").Messages, c.reused)
			s.DoubtNoLag()
			require.Equal(t, s.Lag("L").Messages, c.doubted)
			r.Advance(1)
		})
	}
}
