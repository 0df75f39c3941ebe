package cold

import (
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestUsage_KeepsToEachThreshold(t *testing.T) {
	var u usage
	s := &Settings{Limit: true, Adapt: true, Margin: true, Group: 100, Total: 1000, Groups: map[string]int64{"fixed": 700}}
	for _, step := range []struct {
		period int64
		group  string
		bytes  int64
		over   bool
	}{
		{1, "TOOLS_CONSUMER", 5000, false}, {1, "CID_RMQ_SYS_X", 5000, false}, {1, "G", 99, false}, {1, "G", 1, true},
		{2, "G", 149, false}, {2, "G", 1, true}, {2, "fixed", 650, false}, // G's has risen; all reach the margin
		{3, "G", 119, false}, {3, "G", 1, true}, {3, "fixed", 878, true}, {3, "H", 1, false}, {3, "H", 1, true},
		{15, "H", 1, false}, {26, "H", 100, true}, {27, "H", 149, false}, // a read keeps H listed
	} {
		u.add(s, step.group, step.bytes, step.period*periodMs)
		require.Equal(t, u.exceeded(s, step.group, step.period*periodMs), step.over, "wrong at %+v", step)
	}
	rig.Check(t).Is(len(u.groups), 1)
}

func TestRequests_AreAnsweredAfterAPanicAtTheLimitAndAtAStop(t *testing.T) {
	r := rig.New(t)
	s := rig.Made(New(Options{Store: r.Store, WireClock: r.Clock, Log: r.Log}))
	var done atomic.Int64
	count := func() { done.Add(1) }
	s.request(func() { panic(rig.Failed) }, count)
	s.run(<-s.requests)
	r.Is(r.Logged("panic"), 1)
	for s.request(func() {}, count) {
	}
	s.Start()
	r.Must(s.Close())
	r.Is(done.Load(), maxWaiting+1)
	served := false
	s.AfterRecord(rig.Exchange(remoting.Command{}), func(*remoting.Exchange) error { served = true; return nil }, 0)
	r.Is(served, true)

	for n := range maxReaders + 1 {
		s.addReader(Read{Group: strconv.Itoa(n)}, 1)
	}
	r.Is(s.readers.count.Load(), maxReaders)
	r.Advance(idleMs)
	s.addReader(Read{}, 1)
	r.Is(s.readers.count.Load(), 1)
}

func TestAdapt_LowersTheThreeHighestButNoneBelowTheSetting(t *testing.T) {
	u := usage{total: 1000, groups: map[string]*GroupUsage{"a": {adapted: 500}, "b": {adapted: 400}, "c": {adapted: 120}, "d": {adapted: 110}}}
	s := &Settings{Adapt: true, Group: 100, Total: 1000}
	u.adapt(s)
	for name, want := range map[string]int64{"a": 400, "b": 320, "c": 100, "d": 110} {
		require.Equal(t, s.threshold(name, u.groups[name]), want, name)
	}
	require.False(t, u.exceeded(s, "without cold reads", 0))
	s.Adapt = false
	require.Equal(t, s.threshold("a", u.groups["a"]), 100)
}

func TestLoads_AnswerAndCountForAReaderUntilItHasCaughtUp(t *testing.T) {
	r := rig.New(t)
	settings := Settings{Limit: true, Adapt: true, Group: 10, Total: 99, Groups: map[string]int64{"H": 5}}
	s, now := rig.Made(New(Options{Store: r.Store, WireClock: r.Clock, Log: r.Log, Settings: settings})), r.Clock.NowMillis()
	for range 3 {
		r.Put("T", "m", "")
	}
	read := Read{Group: "G", Queue: r.Queue("T"), Filter: filter.All}
	reads := []Read{read, read}
	reads[0].Extent, reads[1].Extent = UnitOnly, Once
	s.Load(reads, 2, func() {})
	r.Is(reads[1].Below, 1) // in case the load fails
	s.run(<-s.requests)
	r.Is([]int64{reads[0].Below, reads[1].Below}, "[0 2]")
	s.AfterUnit(rig.Exchange(remoting.Command{}), nil, read.Queue, 0)
	r.Is(len(s.requests), 1)

	s.addReader(read, 1)
	s.Took(read, 1, 10)
	r.Is(s.Limits(read), true)
	r.Is(s.limited.Load(), 1)
	s.Set(Settings{})
	s.Took(read, 1, 10) // counts only under a limit
	r.Is(s.Limits(read), false)
	s.Set(settings)
	s.Took(Read{Group: "no reader", Queue: read.Queue}, 1, 10)
	s.step(s.readers.table[readerKey{"G", read.Queue}])
	r.Is(s.Limits(read), false)
	usage := map[string]GroupUsage{"G": {Bytes: 10, CreatedMs: now, LastMs: now}}
	r.Is(s.Info(), Info{Usage: usage, Thresholds: settings.Groups, Group: 10, Total: 99, TotalUsage: 10})
	s.usage.add(&settings, "H", 50, now)
	s.usage.add(&settings, "modest", 9, now)
	r.Advance(periodMs)
	r.Is(s.Info().Thresholds, "map[G||adaptive:15 H:5]")
	s.Set(Settings{})
	r.Is(s.Info().Thresholds, "map[]")
}

func TestReader_GetsOneGrowingStepAtATimeUntilTheEnd(t *testing.T) {
	r := rig.New(t)
	s := rig.Made(New(Options{Store: r.Store, WireClock: r.Clock, Log: r.Log}))
	for range 20 {
		r.Put("T", "m", "")
	}
	at := func(offset int64) Read { return Read{Queue: r.Queue("T"), Offset: offset, Filter: filter.All} }
	s.addReader(at(0), 4)
	first := s.readers.table[readerKey{queue: r.Queue("T")}]
	for _, c := range []struct {
		readAhead     bool
		offset, steps int64
	}{{true, 0, 0}, {false, 1, 0}, {true, 2, 1}, {true, 3, 1}} {
		s.Set(Settings{ReadAhead: c.readAhead})
		r.Advance(idleMs - 1)
		s.Took(at(c.offset), 1, 1)
		r.Is(len(s.ahead), c.steps)
	}
	s.addReader(at(4), 5) // overtakes the step
	s.addReader(at(0), 1) // a reset makes a new reader
	s.run(<-s.ahead)
	r.Says(*first, "loaded:13 mark:5 taken:4 busy:false")
	r.Is(s.isReader(at(0)), true)
	s.Took(at(20), 1, 1)
	r.Is(s.isReader(at(0)), false)
}
