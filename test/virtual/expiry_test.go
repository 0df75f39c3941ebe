package virtual

import (
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/wheelmq/wheelmq/internal/require"
)

// TestExpiry: a message that always fails is retried only while it lives, and the clock does not wait for it afterwards.
func TestExpiry(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	seen := l.push(fails)
	m := primitive.NewMessage(topic, []byte("code"))
	m.WithDelayTimeLevel(5)
	m.WithProperty("WMQ_TTL", "1m")
	_, err := l.producer().SendSync(t.Context(), m)
	require.NoError(t, err)
	l.until(func() bool { return seen.len() == 3 })
	l.Advance(24 * time.Hour)
	if got := seen.all(); len(got) != 3 || got[2].at != 100*time.Second || len(l.DLQ(group)) != 0 {
		t.Errorf("the handler saw %v, and there are %d dead letters", got, len(l.DLQ(group)))
	}
}
