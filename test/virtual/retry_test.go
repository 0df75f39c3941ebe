package virtual

import (
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/goclient"
	"github.com/wheelmq/wheelmq/test/suite"
)

// retryAfter are the delays of the sixteen retries: levels 3 to 18.
var retryAfter = []time.Duration{
	10 * time.Second, 30 * time.Second, time.Minute, 2 * time.Minute, 3 * time.Minute, 4 * time.Minute, 5 * time.Minute, 6 * time.Minute,
	7 * time.Minute, 8 * time.Minute, 9 * time.Minute, 10 * time.Minute, 20 * time.Minute, 30 * time.Minute, time.Hour, 2 * time.Hour,
}

// want checks that the handler saw the message at its sixteen instants and no others.
func wantSixteenRetries(t *testing.T, seen []attempt) {
	t.Helper()
	require.Equal(t, len(seen), 17, seen)
	at := time.Duration(0)
	for i, a := range seen {
		if i > 0 {
			at += retryAfter[i-1]
		}
		assert.Equal(t, a, attempt{"doomed", int32(i), at})
	}
}

// TestSixteenRetries fails a message until it is a dead letter: 4 h 46 min 40 s of delays.
func TestSixteenRetries(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	seen := l.push(goclient.Fails)
	begun := time.Now()
	send(t, l.producer(), "doomed", 0)
	took := l.until(func() bool { return len(l.DLQ(group)) == 1 })
	t.Logf("%v of virtual time in %v", took, time.Since(begun))
	wantSixteenRetries(t, seen.all())
	if got := l.DLQ(group)[0]; string(got.Body) != "doomed" || got.ReconsumeTimes != 17 && got.ReconsumeTimes != 16 {
		t.Errorf("the dead letter is %q after %d attempts", got.Body, got.ReconsumeTimes)
	}
	assert.Equal(t, l.consumed(), 0, "messages were consumed with success")
}

// TestAutoSkip does the same with nobody turning the clock.
func TestAutoSkip(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	seen := l.push(goclient.Fails)
	l.time().SetAutoSkip(true)
	send(t, l.producer(), "doomed", 0)
	suite.Eventually(t, limit, "a dead letter", func() bool { return len(l.DLQ(group)) > 0 })
	wantSixteenRetries(t, seen.all())
}

// TestSlowHandler: time does not overtake a handler that takes 300 ms of real time, neither at its
// first attempt nor at its retries.
func TestSlowHandler(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	seen := l.push(func(m *primitive.MessageExt) consumer.ConsumeResult {
		before := l.now()
		time.Sleep(300 * time.Millisecond)
		assert.Equal(t, l.now().Sub(before), 0, "attempt %d at %q was overtaken by", m.ReconsumeTimes, m.Body)
		if string(m.Body) == "slow" && m.ReconsumeTimes < 2 {
			return consumer.ConsumeRetryLater
		}
		return consumer.ConsumeSuccess
	})
	p := l.producer()
	send(t, p, "slow", 0)
	send(t, p, "in 5 s", 2)
	send(t, p, "in 1 m", 5)
	l.until(func() bool { return l.consumed() == 3 })
	want := map[string][]time.Duration{
		"slow": {0, 10 * time.Second, 40 * time.Second}, "in 5 s": {5 * time.Second}, "in 1 m": {time.Minute},
	}
	got := map[string][]time.Duration{}
	for _, a := range seen.all() {
		got[a.body] = append(got[a.body], a.at)
	}
	assert.DeepEqual(t, got, want)
}

// TestExpiry: a message that always fails is retried only while it lives, and the clock does not wait for it afterwards.
func TestExpiry(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	seen := l.push(goclient.Fails)
	m := primitive.NewMessage(topic, []byte("code"))
	m.WithDelayTimeLevel(5)
	m.WithProperty("WMQ_TTL", "1m")
	require.Value(l.producer().SendSync(t.Context(), m))(t)
	l.until(func() bool { return seen.len() == 3 })
	l.Advance(24 * time.Hour)
	if got := seen.all(); len(got) != 3 || got[2].at != 100*time.Second || len(l.DLQ(group)) != 0 {
		t.Errorf("the handler saw %v, and there are %d dead letters", got, len(l.DLQ(group)))
	}
}

func TestAdvance_WaitsForConsumers(t *testing.T) {
	t.Parallel()
	t.Run("through all retries", func(t *testing.T) {
		l := newLab(t)
		finished := l.slowConsumer(consumer.ConsumeRetryLater)
		l.produce(1)
		l.Advance(5 * time.Hour)
		assert.Equal(t, finished.Load(), 17, "attempts")
		assert.Equal(t, len(l.DLQ(group)), 1, "dead letters")
	})
	t.Run("and leaves a blocked one behind", func(t *testing.T) {
		l := newLab(t)
		l.push(func(*primitive.MessageExt) consumer.ConsumeResult {
			<-t.Context().Done()
			return consumer.ConsumeSuccess
		})
		l.produce(1)
		assert.Contains(t, l.Advance(time.Hour).Warning, "group billing, topic orders")
		assert.Equal(t, l.now().Sub(l.start), time.Hour)
	})
}
