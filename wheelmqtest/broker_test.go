package wheelmqtest_test

import (
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/wheelmqtest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestStart_StoresAndLooks(t *testing.T) {
	t.Parallel()
	mq := wheelmqtest.Start(t, wheelmqtest.Topic("orders", 2), wheelmqtest.Group("shop", 3))
	state := mq.Health()
	assert.Equal(t, state.State, health.Up, "health %+v", state)
	assert.Equal(t, len(mq.Messages("orders")), 0, "a new topic: messages")
	for _, body := range []string{"a", "b", "c"} {
		mq.Produce(wheelmqtest.ToProduce{Topic: "orders", Tags: "new", Keys: "k" + body, Properties: map[string]string{"p": body}, Body: []byte(body)})
	}
	got := mq.WaitMessages("orders", 3, await.Patience)
	for i, want := range []string{"a", "b", "c"} {
		m := got[i]
		if string(m.Body) != want || m.Tags != "new" || m.Keys != "k"+want || m.Properties["p"] != want || m.QueueID != int32(i%2) || m.MsgID == "" {
			t.Errorf("message %d: %+v", i, m)
		}
	}
	assert.Equal(t, mq.Lag("shop", "orders"), 3, "lag")
	mq.Restart()
	assert.Equal(t, len(mq.Messages("orders")), 3, "messages after a restart")
	mq.Reset()
	require.Len(t, mq.Messages("orders"), 0)
	assert.NotEqual(t, len(mq.Control().Topics()), 0)
}

func TestDir_KeepsTheStore(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for n := range 2 {
		t.Run("life", func(t *testing.T) {
			mq := wheelmqtest.Start(t, wheelmqtest.Dir(dir))
			mq.Produce(wheelmqtest.ToProduce{Topic: "T", Body: []byte("x")})
			assert.Equal(t, len(mq.Messages("T")), n+1, "life %d: messages", n)
			mq.Kill()
			assert.Equal(t, len(mq.Messages("T")), n+1, "life %d: messages after a kill", n)
		})
	}
}

func TestPending_AreInDueOrder(t *testing.T) {
	t.Parallel()
	mq := wheelmqtest.Start(t, wheelmqtest.VirtualClock(time.UnixMilli(1_900_000_000_000)))
	for _, level := range []int{18, 5, 1} {
		mq.Produce(wheelmqtest.ToProduce{Topic: "T", DelayLevel: level, Keys: "k", Body: []byte{byte('0' + level%10)}})
	}
	got := mq.Pending()
	require.Equal(t, len(got), 3, "pending")
	for i, want := range []struct {
		body  string
		level int
		due   int64
	}{{"1", 1, 1_900_000_001_000}, {"5", 5, 1_900_000_060_000}, {"8", 18, 1_900_007_200_000}} {
		if p := got[i]; string(p.Body) != want.body || p.Level != want.level || p.DueMs != want.due || p.Topic != "T" || p.Keys != "k" {
			t.Errorf("pending %d: %+v", i, p)
		}
	}
	assert.Equal(t, len(mq.Messages("T")), 0, "messages although the clock stands")
}
