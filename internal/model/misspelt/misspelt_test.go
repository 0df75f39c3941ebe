package misspelt

import (
	"fmt"
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/message"
)

func newFinder() *Finder { return &Finder{NowMs: func() int64 { return 0 }} }

func properties(names ...string) (props []byte) {
	for _, name := range names {
		props = message.PropertyAppend(props, name, "x")
	}
	return props
}

func TestFinder_FindsEachSlipOnceAMinute(t *testing.T) {
	var now int64
	f := Finder{NowMs: func() int64 { return now }}
	for i, want := range slices.Repeat([]string{"WMQ_TIMER_CANCLE WMQ_TIMER_CANCEL", "WMQ_CRON WMQ_REPEAT", " "}, 2) {
		now = int64(i) * 20_000
		name, meant := f.Find(properties("TAGS", "WMQ_TIMER_KEY", "WMQ_TIMER_CANCLE", "WMQ_TTL", "WMQ_CRON"))
		assert.Equal(t, string(name)+" "+meant, want)
	}
}

func TestFinder_PassesOtherPropertiesWithoutAllocating(t *testing.T) {
	f := newFinder()
	props := properties("TAGS", "WMQ_TIMER_KEY", "WMQ_TIMER_RUN", "WMQ_Customer", "WMQ_URL", "wmq-trace", "WMQ")
	allocations := testing.AllocsPerRun(100, func() {
		if name, _ := f.Find(props); name != nil {
			t.Fatalf("it finds %s", name)
		}
	})
	assert.AtMost(t, allocations, 0, "allocations")
}

func TestFinder_RemembersABoundedNumberOfNames(t *testing.T) {
	f := newFinder()
	for i := range 2 * maxNames {
		f.Find(properties(fmt.Sprint("WMQ_ORDER_", i)))
	}
	assert.Equal(t, len(f.seen), maxNames, "it remembers this many names")
}

func TestFinder_SuspectsANameWithAKnownStem(t *testing.T) {
	for name, want := range map[string]string{
		"WMQ_TTL_SECONDS": "WMQ_TTL", "WMQ_SPREAD_OVER": "WMQ_SPREAD", "WMQ_DEDUP": "WMQ_DEDUP_KEY", "WMQ_LANE_TAG": "WMQ_LANE",
		"WMQ_TTL_FROM": "", "WMQ_TTL_EXPIRED": "", "WMQ_SPREAD_BY": "", "WMQ_DEDUP_NAME": "", fmt.Sprintf("WMQ_TTL%058d", 0): "",
	} {
		_, meant := newFinder().Find(properties(name))
		assert.Equal(t, meant, want, name)
	}
}
