package main

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/disk/history"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestStandingText(t *testing.T) {
	still := history.Stillness{QuietMs: 200_000, OwingMs: 200_000}
	for want, s := range map[string]*history.Standing{
		"it will have caught up in 10m0s":   {SinceMs: 1, Connected: true, Growth: new(-2.0)},
		"the lag grows by 2.0 a second":     {SinceMs: 1, Connected: true, Growth: new(2.0)},
		"but has consumed nothing for 3m0s": {SinceMs: 1, Connected: true, Stillness: still},
		"no consumer is connected":          {SinceMs: 1},
	} {
		if got := standingText(&admin.GroupLag{Lag: 1200, Standing: s}); !strings.HasPrefix(got, "behind since ") || !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	for _, s := range []*history.Standing{nil, {Connected: true}} {
		assert.Equal(t, standingText(&admin.GroupLag{Lag: 1200, Standing: s}), "", s)
	}
}

// A lane's offset stays before the end of a queue whose other messages belong to its base.
func TestBehind_LeavesOutQueuesWithoutLag(t *testing.T) {
	for lag, want := range []string{"-", "< 1m0s"} {
		queues := []admin.QueueLag{{Committed: 3, End: 9, Lag: int64(lag), ConsumedMs: 1000}}
		assert.Equal(t, behind(queues, 61_000), want)
	}
}
