package timer_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

// berlinNights lists the runs of "30 2 * * *" in Berlin from 27 March 2027, through both changes of summer time.
var berlinNights = func() (list []int64) {
	for day := range 360 {
		minute := 90
		if day == 1 { // 02:30 does not exist
			minute = 60
		} else if day > 1 && day <= 218 {
			minute = 30
		}
		list = append(list, time.Date(2027, 3, 27+day, 0, minute, 0, 0, time.UTC).UnixMilli())
	}
	return list
}()

// namedOne is a named timer of the model.
type namedOne struct {
	body                string
	due, planned        int64
	every               int64 // 0 for a single message or a nightly one
	runs, times, until  int64
	nightly, wall       bool
	skip, paused, fired bool
}

// plan moves to the first run after a time and reports whether there is one.
func (n *namedOne) plan(after, wallAhead int64) bool {
	after = max(after, n.planned)
	if n.nightly {
		i, _ := slices.BinarySearch(berlinNights, after+1)
		n.planned = berlinNights[i]
	}
	for n.every > 0 && n.planned <= after {
		n.planned += n.every
	}
	n.due, n.fired = n.planned, false
	return n.due > after && (n.times == 0 || n.runs < n.times) && (n.until == 0 || n.onWall(wallAhead) <= n.until)
}

// onWall returns the due time as clients see it.
func (n *namedOne) onWall(wallAhead int64) int64 {
	if n.wall && !n.fired {
		return n.due
	}
	return n.due + wallAhead
}

// namedRun is a delivery at a time of the wall clock.
type namedRun struct {
	body string
	at   int64
}

// namedModel keeps named timers in a map and delivers them in due order.
type namedModel struct {
	model
	timers map[string]*namedOne
	want   []namedRun
	// After the wall clock was set back, a crash makes a delivered message count until its second comes again.
	setBack bool
}

func TestNamed_AnySequence_MatchesTheModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		m := newNamedModel(rt, rapid.Bool().Draw(rt, "sync"))
		defer m.close()
		rt.Repeat(map[string]func(*rapid.T){
			"send": m.sendNamed, "send many": m.sendManyNamed, "pass": m.passTime, "pass again": m.passTime, "act": m.act,
			"step the wall clock": m.stepWall, "save": m.save, "go down": m.goDown, "": m.check,
		})
		m.passTime(rt)
		m.check(rt)
	})
}

func newNamedModel(rt *rapid.T, sync bool) *namedModel {
	l := newLabIn(rt)
	l.clock = clock.NewVirtual(berlinNights[rapid.SampledFrom([]int{1, 218}).Draw(rt, "night")] - hour)
	l.wall = &walled{Virtual: l.clock}
	l.sync, l.inOrder = sync, rapid.Bool().Draw(rt, "inOrder")
	l.saveMs = rapid.SampledFrom([]int64{1, 1_000_000}).Draw(rt, "saveMs")
	l.namesMemory = rapid.SampledFrom([]int{1 << 10, 4 << 10, 0}).Draw(rt, "namesMemory") // a small table has many runs
	m := &namedModel{model: model{lab: l}, timers: map[string]*namedOne{}}
	m.horizon = rapid.SampledFrom([]int64{4000, 3 * hour, 60 * hour}).Draw(rt, "horizon")
	l.open()
	return m
}

// modelKeys prefers the first keys.
var modelKeys = rapid.SampledFrom(strings.Fields("a b c a b c d e f g h i j k"))

func (m *namedModel) sendManyNamed(rt *rapid.T) {
	for range rapid.IntRange(1, 8).Draw(rt, "sends") {
		m.sendNamed(rt)
	}
}

func (m *namedModel) now(n *namedOne) int64 {
	if n.wall && !n.fired {
		return m.wall.WallMillis()
	}
	return m.clock.NowMillis()
}

func (m *namedModel) sendNamed(rt *rapid.T) {
	m.sent++
	k, wait := modelKeys.Draw(rt, "key"), rapid.Int64Range(1, m.horizon).Draw(rt, "wait")
	n := &namedOne{body: fmt.Sprint(k, m.sent), wall: rapid.Bool().Draw(rt, "absolute")}
	n.due = m.now(n) + wait
	props := []property{delay(wait), name(k), key(n.body)}
	if n.wall {
		props[0] = at(n.due)
	}
	switch rapid.IntRange(0, 2).Draw(rt, "kind") {
	case 1:
		n.every = rapid.Int64Range(m.horizon/4, m.horizon).Draw(rt, "every")
		props = append(props, repeats(fmt.Sprintf("@every %dms", n.every)))
	case 2:
		n.nightly, n.wall, props[0] = true, true, repeats("TZ=Europe/Berlin 30 2 * * *")
		n.plan(m.now(n), m.wall.ahead.Load())
	}
	if n.planned = n.due; n.nightly || n.every > 0 {
		if n.skip = rapid.Bool().Draw(rt, "skip"); n.skip {
			props = append(props, property{"WMQ_REPEAT_MISSED", "skip"})
		}
		if n.times = rapid.Int64Range(0, 4).Draw(rt, "times"); n.times > 0 {
			props = append(props, property{"WMQ_REPEAT_TIMES", fmt.Sprint(n.times)})
		}
		if rapid.Bool().Draw(rt, "until") {
			n.until = n.onWall(m.wall.ahead.Load()) + m.horizon
			props = append(props, property{"WMQ_REPEAT_UNTIL", fmt.Sprint(n.until)})
		}
	}
	if old := m.timers[k]; old != nil && old.paused && old.due <= m.now(old) { // the model does not know the run that a paused series owes
		m.must(m.service.EndNamed(context.Background(), "T", k))
	}
	m.named(k) // a broker's intake also lets the earlier sends be enqueued
	m.send("T", n.body, props...)
	m.timers[k] = n
}

// deliver handles the due timers. A run is missed if it is later than grace.
func (m *namedModel) deliver(grace int64) {
	for k, n := range m.timers {
		for more := true; more && !n.paused && n.due <= m.now(n); {
			if n.skip && m.now(n)-n.due > grace {
				more = n.plan(m.now(n)-1, m.wall.ahead.Load())
			} else {
				m.want = append(m.want, namedRun{n.body, m.wall.WallMillis()})
				n.runs, n.fired = n.runs+1, false
				more = n.plan(m.now(n), m.wall.ahead.Load())
			}
			if !more {
				delete(m.timers, k)
			}
		}
	}
	m.settle()
}

func (m *namedModel) passTime(rt *rapid.T) {
	for left := m.horizon / rapid.Int64Range(1, 7).Draw(rt, "part"); left > 0; {
		left -= m.toNextRun(left)
	}
}

// toNextRun advances to the next due time, by limit ms at most, and returns the step.
func (m *namedModel) toNextRun(limit int64) int64 {
	step := limit
	for _, n := range m.timers {
		if !n.paused {
			step = min(step, n.due-m.now(n))
		}
	}
	m.clock.Set(m.clock.NowMillis() + step)
	m.deliver(0)
	return step
}

func (m *namedModel) stepWall(rt *rapid.T) {
	ahead := m.horizon / 8 * rapid.Int64Range(-2, 8).Draw(rt, "eighths")
	m.setBack = m.wall.ahead.Swap(ahead) > ahead || m.setBack
	m.deliver(60_000)
}

func (m *namedModel) act(rt *rapid.T) {
	ctx, k := context.Background(), modelKeys.Draw(rt, "key")
	n := m.timers[k]
	var err, want error
	switch action := rapid.IntRange(0, 5).Draw(rt, "action"); {
	case action == 5:
		m.send("T", "cancel", name(k), property{"WMQ_TIMER_CANCEL", "true"})
		delete(m.timers, k)
	case n == nil:
		err, want = m.service.EndNamed(ctx, "T", k), timer.ErrNotPending
	case action == 4:
		err = m.service.EndNamed(ctx, "T", k)
		delete(m.timers, k)
	case action == 3:
		if err = m.service.FireNow(ctx, m.named(k).ID); n.paused {
			want = timer.ErrPaused
		} else {
			n.due, n.fired = m.clock.NowMillis(), true
		}
	case action == 2 && n.due > m.now(n):
		n.every, n.nightly, n.wall, n.until = m.horizon/2, false, false, 0
		n.due, n.planned = m.now(n)+n.every, m.now(n)+n.every
		rule := fmt.Sprintf("@every %dms", n.every)
		_, err = m.service.ChangeNamed(ctx, "T", k, timer.NamedChange{Rule: &rule, UntilMs: &n.until})
	default:
		n.paused = !n.paused
		_, err = m.service.ChangeNamed(ctx, "T", k, timer.NamedChange{Paused: &n.paused})
	}
	require.ErrorIs(rt, err, want)
	m.deliver(0)
}

// goDown stops, kills or cuts the power, maybe just after a send, and starts again later.
func (m *namedModel) goDown(rt *rapid.T) {
	if rapid.Bool().Draw(rt, "send") {
		m.close()
		m.asleep = rapid.Bool().Draw(rt, "unseen")
		m.open()
		m.sendNamed(rt)
	}
	disk := m.crash(rt)
	m.close()
	if m.disk, m.asleep = disk, false; rapid.IntRange(0, 3).Draw(rt, "lose files") == 3 {
		require.NoError(rt, disk.Remove(rapid.SampledFrom([]string{"timer/checkpoint", "timer/names"}).Draw(rt, "lost")))
	}
	m.clock.Set(m.clock.NowMillis() + m.horizon/2*rapid.Int64Range(0, 3).Draw(rt, "downtime"))
	m.open()
	m.deliver(0)
}

func (m *namedModel) crash(rt *rapid.T) *region.Memory {
	how := rapid.SampledFrom([]string{"power cut", "kill", "stop"}).Draw(rt, "how")
	if !m.asleep {
		m.settle() // the memory disk cannot be copied during a write
	}
	switch {
	case how == "stop":
		return m.disk
	case how == "kill" && !raced:
		return m.disk.PowerCut(rand.New(all{}))
	}
	require.NoError(rt, m.store.Flush())
	return m.cut(rt)
}

// stampFits allows for store timestamps that sit out a step back of up to a second.
func (m *namedModel) stampFits(stored, wall int64) bool {
	return stored == wall || (m.setBack && stored > wall && stored <= wall+1000)
}

func (m *namedModel) check(rt *rapid.T) {
	m.settle()
	var got, want []string
	missing := slices.Clone(m.want)
	for _, d := range m.read("T") {
		i := slices.IndexFunc(missing, func(r namedRun) bool { return r.body == d.body })
		if i < 0 || !m.stampFits(d.stored, missing[i].at) {
			got = append(got, fmt.Sprint(d.body, "@", d.stored))
			continue
		}
		missing = slices.Delete(missing, i, i+1)
	}
	for _, r := range missing {
		want = append(want, fmt.Sprint(r.body, "@", r.at))
	}
	for n := range m.service.Names("", "") {
		got = append(got, fmt.Sprintln(n.Key, n.DueMs, n.Runs))
	}
	for _, k := range slices.Sorted(maps.Keys(m.timers)) {
		n := *m.timers[k]
		due := n.onWall(m.wall.ahead.Load())
		if n.paused {
			due = 0
		}
		want = append(want, fmt.Sprintln(k, due, n.runs))
	}
	require.EqualSlices(rt, got, want, "deliveries and timers")
	total := m.listNames(timer.NameQuery{Limit: 1}).Total
	require.True(rt, total == int64(len(m.timers)) || m.setBack, "%d names are counted, want %d", total, len(m.timers))
	listed, counted := len(slices.Collect(m.service.Pending())), int(m.service.Count())
	if listed != len(m.timers) || counted < listed || counted > listed && !m.setBack {
		rt.Fatalf("%d messages are listed and %d counted, want %d", listed, counted, len(m.timers))
	}
}
