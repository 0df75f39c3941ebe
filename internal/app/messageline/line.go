// Package messageline writes messages as JSON lines, and reads such lines as messages to send.
package messageline

import (
	"cmp"
	"maps"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/model/spread"
	"github.com/wheelmq/wheelmq/message"
)

// Line is the JSON form of a message.
type Line struct {
	admin.Message
	At      *Time        `json:"-"` // a due time that Parse leaves to its caller, who has a clock
	Source  admin.Source `json:"-"` // Parse takes it from the properties
	delayMs int64
	Text    string `json:"text,omitempty"`  // the body, when it is text
	DueMs   int64  `json:"dueMs,omitempty"` // of a pending message, in Unix milliseconds
}

// Of returns the line of a stored message.
func Of(m *admin.Message) Line {
	line := Line{Message: *m}
	if m.Compressed == "" && utf8.Valid(m.Body) {
		line.Text = string(m.Body)
	}
	return line
}

// OfPending returns the line of a pending message. timer is the series that SeriesKey names, or nil. A send cannot start a
// series beside its rule, so a run that was moved gets a line of its own before that of the series.
func OfPending(p *control.Pending, timer *control.NamedTimer) []Line {
	m := admin.Message{
		Topic: p.Topic, QueueID: p.QueueID, QueueOffset: p.QueueOffset, CommitLogOffset: p.CommitLogOffset,
		MsgID: cmp.Or(p.MsgID, p.OffsetMsgID), OffsetMsgID: p.OffsetMsgID, LiteTopic: p.Properties[lightname.PropertyLite],
		Tags: p.Tags, Keys: p.Keys, BornMs: p.BornMs, StoreMs: p.StoreMs, ReconsumeTimes: p.ReconsumeTimes,
		Properties: make(map[string]string), Compressed: p.Compressed, Body: p.Body,
	}
	maps.Copy(m.Properties, p.Properties)
	line := Of(&m)
	line.DueMs = p.DueMs
	if key := m.Properties[message.PropertyTimerName]; key != "" {
		line.Properties[message.PropertyTimerKey] = key
		delete(line.Properties, message.PropertyTimerName)
	}
	if timer == nil || timer.Repeat == "" {
		return []Line{line}
	}
	return ofSeries(line, *timer)
}

func ofSeries(line Line, timer control.NamedTimer) []Line {
	timer.SpreadMs, _ = strconv.ParseInt(line.Properties[spread.PropertyBy], 10, 64) // absent means 0
	delete(line.Properties, message.PropertyTimerRun)
	if !timer.Due.IsZero() { // the series may have gone on since its message was listed
		line.DueMs = timer.Due.UnixMilli()
	}
	wasMoved := line.DueMs-timer.SpreadMs != cmp.Or(timer.Planned, timer.Due).UnixMilli()
	if !wasMoved || timer.Paused {
		line.addSeries(&timer, timer.Runs)
		return []Line{line}
	}
	runs := timer.NextRuns()
	if len(runs) < 2 {
		return []Line{line}
	}
	rest := line
	rest.Properties = maps.Clone(line.Properties)
	rest.DueMs, rest.MsgID = runs[1].UnixMilli(), ""
	rest.addSeries(&timer, timer.Runs+1)
	delete(line.Properties, message.PropertyTimerKey)
	return []Line{line, rest}
}

// SeriesKey returns the key of the series whose next run a pending message is, or "".
func SeriesKey(p *control.Pending) string {
	if p.Properties[message.PropertyTimerRun] == "" {
		return ""
	}
	return p.Properties[message.PropertyTimerName]
}

// addSeries sets the properties that start the rest of a series.
func (l *Line) addSeries(timer *control.NamedTimer, runs int64) {
	l.Properties[message.PropertyRepeat] = timer.Repeat
	l.Properties[message.PropertyRepeatMissed] = timer.Missed
	if !timer.Until.IsZero() {
		l.Properties[message.PropertyRepeatUntil] = timer.Until.UTC().Format(time.RFC3339Nano)
	}
	if timer.Times > 0 {
		l.Properties[message.PropertyRepeatTimes] = strconv.FormatInt(timer.Times-runs, 10)
	}
	// A cron line starts at its first match from the due time on, so a run that is spread would be skipped.
	if by := timer.SpreadMs; by > 0 {
		l.DueMs -= by
		l.Properties[spread.Property] = strconv.FormatInt(spread.SpanFor(timer.Key, by), 10) + "ms"
	}
}
