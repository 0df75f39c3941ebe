package control

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/broker/timer/repeat"
	"github.com/wheelmq/wheelmq/internal/base/collect"
)

// NamedTimer is a pending message that was sent with WMQ_TIMER_KEY or WMQ_REPEAT.
type NamedTimer struct {
	Topic  string    `json:"topic"`
	Key    string    `json:"key"`
	ID     string    `json:"id"`           // of its pending message
	Due    time.Time `json:"due,omitzero"` // of the next run; zero while paused, or if no run is left
	Paused bool      `json:"paused"`
	Repeat string    `json:"repeat,omitempty"` // empty for a single message
	Missed string    `json:"missed,omitempty"` // "once" or "skip"
	Until  time.Time `json:"until,omitzero"`
	Runs   int64     `json:"runs"`            // delivered so far
	Times  int64     `json:"times,omitempty"` // 0 means no limit
	// Planned is set if the next run was moved by its ID. The later runs follow from this time.
	Planned time.Time `json:"planned,omitzero"`
	// SpreadMs is how much later than planned each run is, by WMQ_SPREAD.
	SpreadMs int64 `json:"spreadMs,omitempty"`
	// Orphaned says why its next run will be parked instead of delivered: its topic was deleted. A series ends with that run.
	Orphaned string `json:"orphaned,omitempty"`
}

// NextRuns returns Due and the two runs after it, as far as the series has them. It is empty during a pause.
func (t NamedTimer) NextRuns() []time.Time {
	if t.Due.IsZero() {
		return nil
	}
	rule, err := repeat.Parse(t.Repeat)
	if err != nil || t.Orphaned != "" { // there is no later run
		return []time.Time{t.Due}
	}
	millis := func(at time.Time) int64 { return max(at.UnixMilli(), 0) }
	position := repeat.Position{Due: millis(t.Due), Planned: millis(t.Planned), Until: millis(t.Until), Left: t.Times - t.Runs,
		Spread: t.SpreadMs}
	return collect.Map(rule.Upcoming(position), func(ms int64) time.Time { return time.UnixMilli(ms).UTC() })
}

// Cursor returns the NamedFilter.After that continues a list after this timer.
func (t NamedTimer) Cursor() string {
	return base64.RawURLEncoding.EncodeToString([]byte(t.Topic + "\x00" + t.Key))
}

// MarshalJSON adds NextRuns as the member nextRuns.
func (t NamedTimer) MarshalJSON() ([]byte, error) {
	type members NamedTimer
	return json.Marshal(struct {
		members
		NextRuns []time.Time `json:"nextRuns,omitempty"`
	}{members(t), t.NextRuns()})
}

// NamedFilter selects named timers. The zero value selects all.
type NamedFilter struct {
	Topic, KeyPrefix string
	Recurring        bool   // only series
	After            string // Next of the previous page
	Limit            int    // 0 means no limit
	// WholeKey selects the timers whose key is KeyPrefix, on one page. Only Topic narrows that.
	WholeKey bool `json:",omitempty"`
}

// NamedPage is a page of named timers, sorted by topic and key.
type NamedPage struct {
	Timers []NamedTimer `json:"timers"`
	Total  int64        `json:"total"`          // on all pages
	Next   string       `json:"next,omitempty"` // empty on the last page
	// TotalCapped means that more than Total keys have the prefix. A broker stops counting them at 250,000.
	TotalCapped bool `json:"totalCapped,omitempty"`
}

// NamedChange is a change to a named timer. Nil fields keep their value.
type NamedChange struct {
	Repeat *string    // plans the next run anew; "" makes that run the last
	Missed *string    // "once" or "skip"
	Due    *time.Time // of the next run; an interval counts from it
	Until  *time.Time // the zero time removes the limit
	Times  *int64     // includes the delivered runs; 0 removes the limit
}

// NamedTimers lists replaceable and recurring messages.
func (c *Control) NamedTimers(ctx context.Context, f NamedFilter) (NamedPage, error) {
	b, err := c.live()
	if err != nil {
		return NamedPage{}, err
	}
	after, err := base64.RawURLEncoding.DecodeString(f.After)
	afterTopic, afterKey, ok := strings.Cut(string(after), "\x00")
	if err != nil || (!ok && f.After != "") {
		return NamedPage{}, fmt.Errorf("%w: %q is not the cursor of a page", ErrInvalid, f.After)
	}
	var found timer.NamePage
	if f.WholeKey {
		found.Timers, err = b.FindNamed(f.Topic, f.KeyPrefix)
		found.Total = int64(len(found.Timers))
	} else {
		found, err = b.ListNamed(ctx, timer.NameQuery{
			Topic: f.Topic, KeyPrefix: f.KeyPrefix, Recurring: f.Recurring, AfterTopic: afterTopic, AfterKey: afterKey, Limit: f.Limit,
		})
	}
	if err != nil {
		return NamedPage{}, changeError(err)
	}
	page := NamedPage{Timers: []NamedTimer{}, Total: found.Total, TotalCapped: found.Capped}
	for _, t := range found.Timers {
		page.Timers = append(page.Timers, namedTimerOf(t))
	}
	if found.More {
		page.Next = page.Timers[len(page.Timers)-1].Cursor()
	}
	return page, nil
}

// NamedTimer returns one named timer. The error wraps ErrNotFound.
func (c *Control) NamedTimer(ctx context.Context, topic, key string) (NamedTimer, error) {
	page, err := c.NamedTimers(ctx, NamedFilter{Topic: topic, KeyPrefix: key, WholeKey: true, Limit: 1})
	if err != nil {
		return NamedTimer{}, err
	}
	if page.Total == 0 || page.Timers[0].Topic != topic || page.Timers[0].Key != key {
		return NamedTimer{}, fmt.Errorf("timer %q of topic %q: %w", key, topic, ErrNotFound)
	}
	return page.Timers[0], nil
}

// PauseNamed withholds a named timer until it is resumed or replaced. The errors are those of ChangeNamed.
func (c *Control) PauseNamed(ctx context.Context, topic, key string) (NamedTimer, error) {
	return c.changeNamed(ctx, topic, key, timer.NamedChange{Paused: new(true)})
}

// ResumeNamed ends a pause. Runs that were due meanwhile count as missed. The errors are those of ChangeNamed.
func (c *Control) ResumeNamed(ctx context.Context, topic, key string) (NamedTimer, error) {
	return c.changeNamed(ctx, topic, key, timer.NamedChange{Paused: new(false)})
}

// ChangeNamed changes a named timer and returns when that is as durable as a send. The error wraps ErrNotFound,
// ErrInvalid or ErrRefused.
func (c *Control) ChangeNamed(ctx context.Context, topic, key string, to NamedChange) (NamedTimer, error) {
	change := timer.NamedChange{Rule: to.Repeat, Missed: to.Missed, Times: to.Times}
	if to.Due != nil {
		change.DueMs = new(to.Due.UnixMilli())
	}
	if to.Until != nil {
		change.UntilMs = new(int64)
		if !to.Until.IsZero() {
			*change.UntilMs = to.Until.UnixMilli()
		}
	}
	return c.changeNamed(ctx, topic, key, change)
}

func (c *Control) changeNamed(ctx context.Context, topic, key string, change timer.NamedChange) (NamedTimer, error) {
	t, err := onMaster(c, func(b *broker.Broker) (timer.Named, error) {
		return b.NamedTimers().ChangeNamed(ctx, topic, key, change)
	})
	if err != nil {
		return NamedTimer{}, err
	}
	return namedTimerOf(t), nil
}

// EndNamed cancels a named timer with all its runs. The error wraps ErrNotFound or ErrRefused.
func (c *Control) EndNamed(ctx context.Context, topic, key string) error {
	return c.changeMaster(func(b *broker.Broker) error { return b.NamedTimers().EndNamed(ctx, topic, key) })
}

func namedTimerOf(t timer.Named) NamedTimer {
	optional := func(ms int64) time.Time {
		if ms == 0 {
			return time.Time{}
		}
		return time.UnixMilli(ms).UTC()
	}
	return NamedTimer{Topic: t.Topic, Key: t.Key, ID: t.ID.String(), Due: optional(t.DueMs), Paused: t.Paused,
		Repeat: t.Rule, Missed: t.Missed, Until: optional(t.UntilMs), Runs: t.Runs, Times: t.Times, Planned: optional(t.PlannedMs),
		SpreadMs: t.SpreadMs, Orphaned: t.Orphaned}
}
