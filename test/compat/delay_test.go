package compat

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/goclient"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// levels are the default delays of level 1 to 18.
var levels = []time.Duration{
	time.Second, 5 * time.Second, 10 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 3 * time.Minute, 4 * time.Minute, 5 * time.Minute, 6 * time.Minute,
	7 * time.Minute, 8 * time.Minute, 9 * time.Minute, 10 * time.Minute, 20 * time.Minute, 30 * time.Minute,
	time.Hour, 2 * time.Hour,
}

// delayOf is the delay of a level, counted from 1.
func delayOf(level int) time.Duration { return levels[level-1] }

// TestDelayLevels_AllAcceptedAndNeverEarly sends one message per level, looks
// at where each is stored and waits for the first few.
func TestDelayLevels_AllAcceptedAndNeverEarly(t *testing.T) {
	l := parallelLab(t, 4)
	box := l.consume(t)
	p := l.producer(t)
	awaited := suite.Sized(2, 4)
	begin := make([]time.Time, len(levels)+1)
	want := make([]string, 0, awaited)
	for level := 1; level <= len(levels); level++ {
		m := l.message("level %d", level).WithDelayTimeLevel(level)
		begin[level] = time.Now()
		result := goclient.Send(t, p, m)
		_, offset, err := wire.ParseMsgID(result.OffsetMsgID)
		require.NoError(t, err)
		stored, answer := l.wire.View(t, offset)
		if answer.Code != wire.Success || stored.Topic != wire.ScheduleTopic || stored.QueueID != level-1 ||
			stored.Properties["REAL_TOPIC"] != l.topic || stored.Properties["REAL_QID"] != strconv.Itoa(result.MessageQueue.QueueId) {
			t.Errorf("level %d: %v, stored in %s@%d with %v", level, answer, stored.Topic, stored.QueueID, stored.Properties)
		}
		if level <= awaited {
			want = append(want, fmt.Sprintf("level %d", level))
		}
	}
	suite.Eventually(t, limit, "the first levels arrive", func() bool { return consumedOf(want, box.counts()) == awaited })
	for _, a := range box.all() {
		level, err := strconv.Atoi(a.GetProperty("DELAY"))
		if err != nil || string(a.Body) != fmt.Sprintf("level %d", level) {
			t.Errorf("%q arrived with DELAY=%q", a.Body, a.GetProperty("DELAY"))
			continue
		}
		assert.AtLeast(t, a.at.Sub(begin[level]), await.Shortest(delayOf(level)), "level %d arrived after", level)
		assert.Equal(t, a.Topic, l.topic, "level %d arrived in topic", level)
	}
	// The store says it for certain: a second copy would be in a queue by now or
	// have been delivered. On a slow machine the next level is due, too.
	n, due := l.stored(t), awaited
	for due < len(levels) && time.Since(begin[due+1]) >= delayOf(due+1) {
		due++
	}
	assert.True(t, n >= int64(awaited) && n <= int64(due), "%d messages are in the topic, want %d, or what was due of %d", n, awaited, due)
}

// TestDelayedTags_AreFiltered: the tag of a delayed message counts once it is
// delivered, not while its queue entry holds the due time.
func TestDelayedTags_AreFiltered(t *testing.T) {
	l := parallelLab(t, 1)
	p := l.producer(t)
	for i := range 10 {
		goclient.Send(t, p, l.message("%s %d", []string{"even", "odd"}[i%2], i/2).WithDelayTimeLevel(1).WithTag([]string{"even", "odd"}[i%2]))
	}
	suite.Eventually(t, limit, "all are delivered", func() bool { return l.stored(t) == 10 })
	got := l.wire.PullAll(t, wire.Pull{Group: l.group, Topic: l.topic, Subscription: "odd"})
	assert.EqualSlices(t, slices.Sorted(slices.Values(wire.Bodies(got))), numbered("odd", 5), "found by the tag")
}

// TestTimers_NeverEarly sends messages with every way of saying when, waits for them, and looks at
// when they were stored for delivery.
func TestTimers_NeverEarly(t *testing.T) {
	l := parallelLab(t, 4)
	box := l.consume(t)
	p := l.producer(t)
	due := make(map[string]int64)
	at := func(body string, ahead time.Duration) {
		m, instant := l.message("%s", body), time.Now().Add(ahead)
		due[body] = instant.UnixMilli()
		goclient.Send(t, p, m.WithDelayTimestamp(instant))
	}
	after := func(body, property, value string, delay time.Duration) {
		m := l.message("%s", body)
		m.WithProperty(property, value)
		due[body] = time.Now().Add(delay).UnixMilli()
		goclient.Send(t, p, m)
	}
	for _, ms := range []int{-5, 1, 250, 1000, 2001, 5500} {
		at(fmt.Sprint("at ", ms), time.Duration(ms)*time.Millisecond)
		after(fmt.Sprint("ms ", ms), "TIMER_DELAY_MS", fmt.Sprint(ms), time.Duration(ms)*time.Millisecond)
	}
	after("sec 3", "TIMER_DELAY_SEC", "3", 3*time.Second)
	box.wantOnce(t, slices.Collect(maps.Keys(due))...)
	latest := int64(0)
	for _, a := range box.all() {
		late := a.StoreTimestamp - due[string(a.Body)]
		assert.AtLeast(t, late, 0, "%q was stored for delivery %d ms early", a.Body, -late)
		latest = max(latest, late)
		assert.Equal(t, a.Topic, l.topic, "%q arrived in topic", a.Body)
	}
	t.Logf("at most %d ms late", latest)
	assert.Equal(t, l.stored(t), int64(len(due)), "messages in the topic")
}

// TestTimers_CancelByProperty is how a client without a call for it recalls a message: a second one
// with the same instant names the first by its id, and neither is delivered.
func TestTimers_CancelByProperty(t *testing.T) {
	t.Parallel()
	l := newLabOn(t, peer.StartTimed(t, nil), 1)
	lead := l.server.Lead()
	box, p := l.consume(t), l.producer(t)
	at := time.Now().Add(lead)
	goclient.Send(t, p, l.message("stays").WithDelayTimestamp(at))
	result := goclient.Send(t, p, l.message("cancelled").WithDelayTimestamp(at))
	cancel := l.message("cancel").WithDelayTimestamp(at)
	cancel.WithProperty("TIMER_DEL_UNIQKEY", result.MsgID)
	goclient.Send(t, p, cancel)
	goclient.Send(t, p, l.message("behind").WithDelayTimestamp(at.Add(lead)))
	l.server.Advance(t, 2*lead)
	box.wantOnce(t, "stays", "behind")
	suite.Eventually(t, limit, "both are stored", func() bool { return l.stored(t) >= 2 })
	assert.Equal(t, l.stored(t), 2, "messages are in the topic")
}
