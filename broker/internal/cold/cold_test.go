package cold

import (
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/internal/rig"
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
		{15, "H", 1, false},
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
