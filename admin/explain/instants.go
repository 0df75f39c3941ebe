package explain

import (
	"fmt"
	"time"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/message"
)

// instant formats Unix milliseconds.
func instant(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z") }

// until formats a relative time: "in 41s", "1m3s ago".
func until(ms, nowMs int64) string {
	d := time.Duration(ms-nowMs) * time.Millisecond
	precision := time.Second
	if d.Abs() < 10*time.Second {
		precision = 10 * time.Millisecond
	}
	if d < 0 {
		return (-d).Round(precision).String() + " ago"
	}
	return "in " + d.Round(precision).String()
}

// levelOf is the delay level of a record of the schedule topic: level n waits in queue n-1.
func levelOf(m *admin.Message) int { return int(m.QueueID) + 1 }

// graceMs is the lateness at which a message counts as overdue; RocketMQ polls its timers every second.
const graceMs = 2000

const (
	serviceBehind = ": the broker's delay service is behind, or the topic is temporarily rejecting it"
	diskBehind    = ": the broker's disk cannot read due messages fast enough"
	mayBeGone     = "; whether it is still pending is unknown, because the broker does not report it"
)

// waitsUntil describes a waiting record and returns its due time. It adds cause if the record is overdue although delivery is enabled.
func waitsUntil(m *admin.Message, d *delays, nowMs int64, cause string) (says string, dueMs int64) {
	if m.Properties[message.PropertyTimerPaused] != "" {
		return "paused until you run wheelmq timers named resume", 0
	}
	if m.Topic == message.TopicSchedule {
		says = fmt.Sprintf("level %d, queue %d, ", levelOf(m), m.QueueID)
	}
	off := d.off(m)
	due, ok := m.DueWith(d.levels, d.wallOffsetMs)
	if !ok {
		says += "due at an unknown time"
	} else {
		overdue := due < nowMs-graceMs
		if overdue {
			says += "overdue: "
		}
		says += fmt.Sprintf("due %s, %s", instant(due), until(due, nowMs))
		if overdue && off == "" {
			says += cause
		}
	}
	if off != "" {
		says += "; delivery is disabled: " + off
	}
	return says, due
}
