package lanes

import (
	"errors"
	"testing"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/internal/decide"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/rig"
	"github.com/wheelmq/wheelmq/message"
)

// open returns a service in which L is the open lane x of G, which reads T.
func open(r *rig.Rig) *Service {
	s := New(Options{
		Store: r.Store, Appender: r.Appender, Park: r.Park, Topics: r.Topics, Groups: r.Groups, Offsets: r.Offsets, Pops: r.Pops(),
		Clients: r.Clients(), Polls: r.Polls(), Clock: r.Clock, WireClock: r.Clock, Log: r.Log,
	})
	r.Offsets.Commit([]byte("G"), []byte("T"), 0, 0)
	r.Group("L", "+lane.of=G", "+lane.name=x")
	r.Must(s.Changed("L"))
	return s
}

func (s *Service) closeLane(r *rig.Rig) {
	r.Group("L", "+lane.state=closed")
	s.changed.Store("L", nil)
}

// work runs a pass and returns what health says.
func (s *Service) work() error {
	s.pass(s.opts.Clock.NowMillis(), new(due.Plan))
	if result := s.Check(); result.State != health.Up {
		return errors.New(result.Reason)
	}
	return nil
}

func TestHandOver_CopiesEachMessageOnceWhateverTheStoreRefuses(t *testing.T) {
	rig.EachRefusal(t, func(r *rig.Rig) {
		s := open(r)
		r.Put("T", "a", "WMQ_LANE=x")
		r.Put("T", "b", "WMQ_LANE=x")
		r.Put("%RETRY%L", "retry", "RETRY_TOPIC=T")
		r.Offsets.Pulled([]byte("L"), []byte("T"), 0, 1) // by a member that has left
		r.Advance(absentMs)
		s.closeLane(r)
		r.Retry(s.work)
		r.Is(r.Bodies("T"), "[a b retry a b]")
		r.Is(s.rowOf("L").HandedOver, 3)
	})
}

func TestHandOver_WaitsForARepairAndParksWhatCannotGo(t *testing.T) {
	r := rig.New(t)
	s := open(r)
	damage := r.Damage(r.Put("T", "damaged", "WMQ_LANE=x"), true)
	r.Put("T", "m", "WMQ_LANE=x")
	s.closeLane(r)
	r.Says(s.work(), "being repaired")
	r.Store.GiveUp(damage)
	r.Topic("U")
	r.Put("%RETRY%L", "missing", "RETRY_TOPIC=missing")
	r.Put("%RETRY%L", "foreign", "RETRY_TOPIC=U")
	r.Put("%RETRY%L", "unverified", "RETRY_TOPIC=T WMQ_UNVERIFIED=stranger")
	r.Must(s.work())
	r.Is(r.Bodies("T"), "[m m]")
	r.Is(r.Bodies(message.TopicParked), "[missing foreign unverified]")
	r.Is(r.Logged("skipping it"), 1)
}

func TestRows_CountOnlyIfTheyAreDurableAndWhole(t *testing.T) {
	r := rig.New(t)
	s := open(r)
	r.Put(message.TopicLanes, `{"group":"L","spans":1}`, "")
	r.Says(s.work(), "is damaged")
	r.Is(s.OpenTopics("L"), "[T]")
	s.closeLane(r)
	r.Disk.Broken.Store(true)
	r.Says(s.Changed("L"), "code 14: .*"+rig.Failed)

	r = rig.New(t)
	s = open(r)
	record := &decide.Record{View: *r.Put("T", "m", "WMQ_LANE=x"), Stored: "T"}
	r.LoseSlave()
	s.closeLane(r)
	r.Says(s.reconcileAll(rig.Ended()), "not confirmed")
	r.Is(s.Decider("L", "T").Decide(record), decide.Stop) // the close may yet come into force
}

func TestIdleTime_BeginsAnewWithAnOpeningAReadAndANewMaster(t *testing.T) {
	r := rig.New(t)
	s := open(r)
	for i, renew := range []func(){func() { s.Reading("L", "T") }, s.lead, nil} {
		r.Group("L", "+lane.state=open", "+lane.idle=1m")
		r.Must(s.Changed("L"))
		if renew != nil {
			r.Advance(1000)
			renew()
		}
		for _, ms := range []int64{59_999, 1} {
			r.Is(r.Logged("has no member"), i)
			r.Advance(ms)
			r.Must(s.work())
		}
		r.Is(s.Idle("L", "T"), true)
	}
}

func TestClose_AMemberMayFinishWhatItHoldsUntilItsTimeEnds(t *testing.T) {
	for waitMs, event := range map[int64]func(*Service){absentMs: func(*Service) {}, graceMs: (*Service).lead} {
		r := rig.New(t)
		s := open(r)
		held := &decide.Record{View: *r.Put("T", "m", "WMQ_LANE=x"), Stored: "T"}
		r.Is(s.Decider("L", "T").Decide(held), decide.Take)
		s.closeLane(r)
		event(s)
		r.Must(s.work())
		r.Advance(waitMs - 1)
		r.Must(s.work())
		r.Is(s.PullDecider("L", "T").Decide(held), decide.Take)
		r.Is(s.PopDecider("L", "T", true).Decide(held), decide.Stop)
		r.Is(s.Idle("L", "T"), false)
		r.Advance(1)
		r.Must(s.work())
		r.Is(r.Bodies("T"), "[m m]")
		r.Is(s.PullDecider("L", "T").Decide(held), decide.Stop)
		r.Is(s.PopDecider("L", "T", false).Decide(held), decide.LeaveOut)
	}
}

func TestRetries_BelongToTheirGroupAndGoToAQueueInUse(t *testing.T) {
	c := rig.Check(t)
	for name, want := range map[string]bool{"%RETRY%L": true, "%RETRY%L_T": true, "%RETRY%L+T": true, "%RETRY%L2": false, "L": false} {
		c.Is(isRetryOf(name, "L"), want)
	}
	for _, config := range []*topic.Config{{ReadQueueNums: 4, WriteQueueNums: 7}, {ReadQueueNums: 7, WriteQueueNums: 4}} {
		c.Is(queueOfRetry(&message.View{QueueOffset: 6}, config), 2)
		c.Is(queueOfRetry(&message.View{Properties: rig.Props("__SHARDINGKEY=a")}, config), 'a'%4)
	}
}
