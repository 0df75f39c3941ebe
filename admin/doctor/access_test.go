package doctor

import (
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
)

// Keys and permissions are tested in test/auth, against RocketMQ too.
func TestExamineNamesAClockThatIsOff(t *testing.T) {
	t.Parallel()
	mq := start(t, nil)
	for want, offset := range map[string]time.Duration{"ahead of": time.Hour, "behind": -time.Hour} {
		report := Examine(t.Context(), Options{
			NameServers: []string{mq.NameServerAddr()}, Timeout: await.Patience,
			wireClock: clock.NewVirtual(time.Now().Add(offset).UnixMilli()),
		})
		assert.Equal(t, report.Fault, ClockOff, "%v, %v", offset, report.Sentence)
		assert.Contains(t, report.Sentence, want, "%v, %v", offset, report.Fault)
	}
}
