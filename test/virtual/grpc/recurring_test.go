package grpc

import (
	"testing"
	"time"

	rocketmq "github.com/apache/rocketmq-clients/golang/v5"

	"github.com/wheelmq/wheelmq/internal/require"
)

func TestRecurring_ReplacesAndSurvivesRetries(t *testing.T) {
	t.Parallel()
	l := newLab(t, rocketmq.FAILURE)
	delayed, series := &rocketmq.Message{Topic: topic, Body: []byte("old")}, &rocketmq.Message{Topic: topic, Body: []byte("new")}
	delayed.SetDelayTimestamp(time.Now().Add(time.Hour))
	series.AddProperty("WMQ_REPEAT", "@every 4h")
	series.AddProperty("WMQ_REPEAT_UNTIL", time.Now().Add(9*time.Hour).Format(time.RFC3339))
	l.Advance(100 * time.Hour)
	for _, m := range []*rocketmq.Message{delayed, series} {
		m.AddProperty("WMQ_TIMER_KEY", "report")
		_, err := l.producer.Send(t.Context(), m)
		require.NoError(l.t, err)
	}
	l.AdvanceUntil(func() bool { return len(l.DLQ(group)) == 2 }, 12*time.Hour)
	if runs, pending := len(l.Messages(topic)), len(l.Pending()); runs != 2 || pending != 0 {
		t.Errorf("%d runs and %d pending, want 2 and 0", runs, pending)
	}
	if m := <-l.got; string(m.GetBody()) != "new" || m.GetProperties()["WMQ_TIMER_NAME"] != "report" {
		t.Errorf("got %q with %v", m.GetBody(), m.GetProperties())
	}
}
