package lite

import (
	"errors"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/internal/lightoffset"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/lightname"
	"github.com/wheelmq/wheelmq/internal/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

// open returns a service with room for one offset and two subscriptions. The lite topics a and b of P have two messages each.
func open(t *testing.T) (*rig.Rig, *Service, *Client) {
	r := rig.New(t)
	r.Topic("P", "+message.type=LITE", "+lite.topic.expiration=1")
	for _, name := range []string{"a", "a", "b", "b"} {
		r.Put("P", "m", lightname.PropertyNames+"="+lightname.OfLite("P", name))
	}
	light := lightoffset.New(lightoffset.Options{Store: r.Store, WireClock: r.Clock, Log: r.Log, Limit: 1})
	s := rig.Made(New(Options{
		Store: r.Store, Topics: r.Topics, Groups: r.Groups, Polls: r.Polls(), Config: r.Config, Clock: r.Clock, WireClock: r.Clock, Log: r.Log,
		Offsets: rig.Made(offset.New(offset.Options{Clock: r.Clock, WireClock: r.Clock, Log: r.Log, Config: r.Config, Light: light})),
		Due:     func() {}, Differences: r.Differences, Settings: Settings{MaxSubscriptions: 2, ExpiryCheckMs: 1000},
	}))
	c, _, err := s.Join(r.Group("L", "+lite.bind.topic=P"), []byte("c"))
	r.Must(errors.Join(err, s.ask(remoting.LitePartialAdd, "a", "b")))
	return r, s, c
}

func (s *Service) ask(action string, names ...string) error {
	return s.Subscribe(&remoting.LiteSubscription{Action: action, ClientID: "c", Group: "L", Topic: "P", LiteTopicSet: names}, nil)
}

// deliver hands out the first message of the next lite topic, at the pop time 1.
func (s *Service) deliver(c *Client, duringTheRead func()) error {
	claim, _ := s.Claim(c)
	duringTheRead()
	return rig.Err(s.Hand(claim, &Delivery{Client: c, Offsets: []int64{0}, Next: 1, PopTime: 1, InvisibleMs: 1}, nil))
}

func TestLimits_OfSubscriptionsAndOffsets(t *testing.T) {
	r, s, c := open(t)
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
	r.Must(s.deliver(c, func() {}))
	for at, want := range map[int64]error{-1: errBeyondEnd, 2: errNotInBatch, 3: errBeyondEnd} {
		r.Is(rig.Err(s.Ack(&Receipt{Group: "L", Parent: "P", Lite: []byte("a"), PopTime: 1, Offset: at})), want)
	}
	r.Is(s.deliver(c, func() {}), errNoOffset)
	for _, ready := range []bool{false, true} {
		s.resumePaused(new(due.Plan))
		r.Is(s.Look(c).Ready, ready)
		r.Advance(pauseMs)
	}
}

func TestHand_RefusesWhatHasChangedDuringTheRead(t *testing.T) {
	name, receipt := lightname.OfLite("P", "a"), &Receipt{Group: "L", Parent: "P", Lite: []byte("a"), PopTime: 1}
	for _, during := range []func(*Service) error{
		func(s *Service) error { return s.ask(remoting.LiteCompleteRemove) },
		func(s *Service) error { return rig.Err(s.Ack(receipt)) },
		func(s *Service) error { return rig.Err(s.Hide(receipt, clock.Never, false)) },
		func(s *Service) error {
			defer s.opts.Store.Put(rig.Record("P", "anew", lightname.PropertyNames+"="+name), nil)
			return s.opts.Store.DeleteTopic(name)
		},
	} {
		r, s, c := open(t)
		r.Must(errors.Join(s.ask(remoting.LitePartialRemove, "b"), s.deliver(c, func() {})))
		s.endBatches(1, new(due.Plan))
		r.Is(s.deliver(c, func() { r.Must(during(s)) }), ErrChanged)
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
	}{{remoting.LiteOffsetTail, 1, 1}, {remoting.LiteOffsetTail, -1, 1}, {remoting.LiteOffsetAt, 9, 2}, {remoting.LiteOffsetTail, 9, 0}} {
		request := &remoting.LiteSubscription{Action: remoting.LitePartialAdd, ClientID: "c", Group: "L", Topic: "P", LiteTopicSet: []string{"a"}}
		request.OffsetOption = &remoting.LiteOffsetOption{Type: c.kind, Value: c.value}
		r.Must(s.Subscribe(request, nil))
		r.Is(s.committed("L", lightname.OfLite("P", "a")), c.want)
	}
	r.Must(s.ask(remoting.LiteCompleteAdd, "a", "a", " "))
	r.Is(s.Counts().Subscriptions, 1)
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
