// Package smoke runs the everyday path through the binary with the official Go client: sends, delays, retries and a kill.
// It is the end-to-end part of make test, so it needs only Go and stays short.
package smoke

import (
	"strconv"
	"testing"
	"time"

	rocketmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/test/goclient"
	"github.com/wheelmq/wheelmq/test/peer"
)

const (
	topic = "orders"
	delay = 2 * time.Second
)

func TestMain(m *testing.M) {
	goclient.Quiet()
	m.Run()
}

// A shop is a server with a producer.
type shop struct {
	*testing.T
	server   *peer.Target
	producer rocketmq.Producer
	due      map[string]time.Time // by body
}

func start(t *testing.T) *shop {
	t.Parallel()
	// A consumer's first retry uses the third level.
	server := peer.StartTarget(t, map[string]string{"messageDelayLevel": "2s 2s 2s"})
	return &shop{T: t, server: server, producer: goclient.Producer(t, server.NameServerAddr), due: make(map[string]time.Time)}
}

func (s *shop) send(body string, after time.Duration, prepare func(*primitive.Message)) {
	m := primitive.NewMessage(topic, []byte(body))
	prepare(m)
	s.due[body] = time.Now().Add(after).Truncate(time.Millisecond)
	goclient.Send(s, s.producer, m)
}

func (s *shop) sendEachKind() {
	s.send("plain", 0, func(*primitive.Message) {})
	s.send("level", delay, func(m *primitive.Message) { m.WithDelayTimeLevel(1) })
	s.send("timer", delay, func(m *primitive.Message) {
		m.WithProperty("TIMER_DELAY_MS", strconv.FormatInt(delay.Milliseconds(), 10))
	})
}

// consumeAll fails the first attempts at each message, and returns when it has accepted them all.
func (s *shop) consumeAll(failures int32) {
	type delivery struct {
		body     string
		attempts int32
		at       time.Time
	}
	deliveries := make(chan delivery, 100)
	goclient.Consumer(s, s.server.NameServerAddr, "billing", topic, func(m *primitive.MessageExt) consumer.ConsumeResult {
		deliveries <- delivery{string(m.Body), m.ReconsumeTimes, time.Now()}
		if m.ReconsumeTimes < failures {
			return consumer.ConsumeRetryLater
		}
		return consumer.ConsumeSuccess
	})
	seen := make(map[string]int32) // attempts by body
	for len(s.due) > 0 {
		d := await.Receive(s, "a delivery", deliveries)
		due, expected := s.due[d.body]
		if !expected || d.attempts < seen[d.body] {
			continue // the client repeats a message if its request times out on a busy machine
		}
		seen[d.body] = d.attempts + 1
		assert.False(s, d.at.Before(due), "%q arrived %v early", d.body, due.Sub(d.at))
		if d.attempts < failures {
			s.due[d.body] = d.at.Add(delay).Truncate(time.Millisecond)
		} else {
			delete(s.due, d.body)
		}
	}
}

func TestMessages_ArriveWhenTheyAreDue(t *testing.T) {
	s := start(t)
	s.sendEachKind()
	s.consumeAll(0)
}

func TestFailedMessages_AreRetriedAfterTheirBackoff(t *testing.T) {
	s := start(t)
	s.sendEachKind()
	s.consumeAll(1)
}

func TestAcknowledgedMessages_SurviveAKill(t *testing.T) {
	s := start(t)
	s.sendEachKind()
	s.server.Kill()
	s.server.Launch()
	s.consumeAll(0)
}
