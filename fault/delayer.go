package fault

import (
	"context"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

// after calls send after the delay, unless the server stops first. Delayed replies are rare, so each has a goroutine.
func (r *Rules) after(delay time.Duration, send func()) {
	due := clock.Ceil(r.delays.Clock) + delay.Milliseconds()
	r.delays.Go(func(ctx context.Context) {
		if tasks.Wait(ctx, r.delays.Clock, due, nil) {
			send()
		}
	})
}
