package explain

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/park"
	"github.com/wheelmq/wheelmq/broker/schedule"
	"github.com/wheelmq/wheelmq/message"
)

// Timing says how late a message reached its topic and where the time went.
type Timing struct {
	DeliveredMs int64 `json:"deliveredMs"`     // when consumers could first read it
	DueMs       int64 `json:"dueMs,omitempty"` // 0 if it was not delayed or no record has the due time
	LateMs      int64 `json:"lateMs"`          // DeliveredMs - DueMs; 0 without DueMs
	// Steps add up to the time from the creation of the message to DeliveredMs.
	Steps []Step `json:"steps"`
}

// A Step is the time that a message spent in one stage.
type Step struct {
	Stage string `json:"stage"`
	Ms    int64  `json:"ms"`
	Says  string `json:"says"`
}

// String returns the duration and the description.
func (s Step) String() string { return duration(s.Ms) + " " + s.Says }

// String says when the message was delivered and how late.
func (t *Timing) String() string {
	at := instant(t.DeliveredMs)
	switch {
	case t.DueMs == 0:
		return at
	case t.LateMs == 0:
		return at + ", on time"
	case t.LateMs < 0:
		return fmt.Sprintf("%s, %s early (due %s)", at, duration(-t.LateMs), instant(t.DueMs))
	}
	return fmt.Sprintf("%s, %s late (due %s)", at, duration(t.LateMs), instant(t.DueMs))
}

func duration(ms int64) string { return (time.Duration(ms) * time.Millisecond).String() }

// A stopwatch divides the time up to endMs into steps.
type stopwatch struct {
	atMs, endMs int64
	steps       []Step
}

// lap ends a stage at untilMs. It omits a stage that took no time.
func (w *stopwatch) lap(untilMs int64, stage, says string) {
	if untilMs = min(untilMs, w.endMs); untilMs > w.atMs {
		w.steps = append(w.steps, Step{stage, untilMs - w.atMs, says})
		w.atMs = untilMs
	}
}

// timing asks the broker for what the records lack: its delay levels and the time of its start.
func (x *explainer) timing(ctx context.Context) (*Timing, error) {
	path := x.h.path
	if len(path) == 1 {
		return timingOf(path, nil, 0), nil
	}
	broker := path[len(path)-1].Broker
	d, err := x.delaysOf(ctx, broker)
	if err != nil {
		return nil, err
	}
	return timingOf(path, d.levels, d.bootMs), nil
}

// timingOf accounts for the time along path, the records of a message up to the first one in its topic.
func timingOf(path []*admin.Message, levels schedule.Levels, bootMs int64) *Timing {
	first, delivered := path[0], path[len(path)-1]
	t := &Timing{DeliveredMs: delivered.StoreMs, DueMs: millis(delivered.Properties[message.PropertyTimerDeliverMs])}
	w := stopwatch{atMs: first.StoreMs, endMs: delivered.StoreMs, steps: []Step{firstStep(first)}}
	var missedMs int64 // a due time that has passed while the message was cancelled; the undo overwrites it
	for i, m := range path[:len(path)-1] {
		next := path[i+1]
		if dueMs, ok := m.DueWith(levels, next.WallOffsetMs()); ok && isRestore(next) && dueMs < next.StoreMs {
			missedMs = cmp.Or(missedMs, dueMs)
			w.lap(dueMs, "delay", "waiting for its due time")
			w.lap(next.StoreMs, "cancelled", "overdue until its cancellation was undone")
		}
		switch m.Topic {
		case next.Topic: // stored again, perhaps with another due time: the later record counts
		case message.TopicTransHalf, message.TopicTransCheckMax:
			w.lap(next.StoreMs, "transaction", "waiting for the producer's commit")
		case message.TopicParked:
			w.lap(next.StoreMs, "parked", "parked, because its topic rejected it: "+m.Properties[park.PropertyReason])
		case message.TopicSchedule, message.TopicTimer:
			t.DueMs, _ = m.DueWith(levels, next.WallOffsetMs())
			w.delay(t.DueMs, bootMs, next)
		}
	}
	t.DueMs = cmp.Or(missedMs, t.DueMs)
	if t.DueMs != 0 {
		t.LateMs = t.DeliveredMs - t.DueMs
	}
	t.Steps = w.steps
	return t
}

// firstStep covers the time before the oldest record. It compares two clocks and may be negative.
func firstStep(m *admin.Message) Step {
	ms := m.StoreMs - m.BornMs
	if m.Properties[message.PropertySource] != "" || target(m) == m.Topic {
		return Step{"unknown", ms, "before this copy was stored; its earlier records are deleted or not indexed"}
	}
	return Step{"send", ms, "from the producer to the broker, including clock skew"}
}

// delay splits the wait of a delayed message, which ended when next was stored.
func (w *stopwatch) delay(dueMs, bootMs int64, next *admin.Message) {
	dueMs = cmp.Or(dueMs, next.StoreMs)
	w.lap(min(dueMs, next.StoreMs), "delay", "waiting for its due time")
	says := "overdue in the broker's delay service"
	if bootMs <= next.StoreMs {
		w.lap(bootMs, "restart", "overdue until the broker started at "+instant(bootMs))
	} else {
		says += " or while the broker was down; it has restarted since"
	}
	// Only RocketMQ writes this property.
	w.lap(millis(next.Properties[message.PropertyTimerEnqueueMs]), "backlog", "overdue before it entered the timer wheel")
	w.lap(next.StoreMs, "delivery", says)
}

// groupSteps accounts for the time from the delivery until a group finished with the message, or until now.
func (x *explainer) groupSteps(g *Group, v *view) []Step {
	const retries = "in its queue, in failed attempts and in retry delays"
	w := stopwatch{atMs: x.e.Timing.DeliveredMs, endMs: max(x.now, g.AtMs)}
	if g.State == Dead {
		w.lap(g.AtMs, "retries", retries)
	} else if g.State == Retried {
		w.lap(x.now, "retries", retries+" so far")
	} else if v.retry != nil {
		w.lap(v.retry.StoreMs, "retries", retries)
	} else if v.resent {
		w.lap(x.h.visible.StoreMs, "resend", "until it was resent to its topic")
	}
	w.lap(g.receivedMs, "queue", "in its queue until a consumer received it")
	switch {
	case g.State == Consumed:
		w.lap(g.AtMs, "consume", "in the consumer")
	case g.State == InFlight:
		w.lap(x.now, "consume", "in the consumer so far")
	case g.State == Stored && !g.untracked:
		w.lap(x.now, "queue", "in its queue or with a consumer so far")
	}
	return w.steps
}

// millis parses an optional timestamp; it returns 0 if there is none.
func millis(text string) int64 {
	ms, _ := strconv.ParseInt(text, 10, 64)
	return ms
}
