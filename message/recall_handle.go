package message

import (
	"encoding/base64"
	"strconv"
	"strings"
)

// RecallHandle names an any-time delayed message for its recall, in RocketMQ's version 1.
type RecallHandle struct {
	Topic, Broker string
	// DeliverMs is TIMER_OUT_MS + 1 + a RecallClock, which rounds back to TIMER_OUT_MS. It is -1 if the handle's value
	// is not a number.
	DeliverMs int64
	UniqKey   string
}

const recallVersion = "v1"

// RecallClock says which clock the time in a recall handle is on. Handles say so only after a step of the wall clock,
// and are otherwise the same as RocketMQ's.
type RecallClock int8

// The values of a RecallClock.
const (
	RecallEitherClock RecallClock = iota
	RecallMessageClock
	RecallWallClock
)

// RecallClockOf returns the RecallClock for a due time. The finest precisions leave no room for it.
func RecallClockOf(due Due, wallOffsetMs, precisionMs int64) RecallClock {
	switch {
	case wallOffsetMs == 0 || precisionMs <= int64(RecallWallClock):
		return RecallEitherClock
	case due.Wall:
		return RecallWallClock
	}
	return RecallMessageClock
}

// Clock returns the handle's RecallClock.
func (h *RecallHandle) Clock(precisionMs int64) RecallClock {
	if added := (h.DeliverMs - 1) % max(precisionMs, 1); added > 0 && added <= int64(RecallWallClock) {
		return RecallClock(added)
	}
	return RecallEitherClock
}

// AppendRecallHandle appends the handle of a message.
func AppendRecallHandle(dst []byte, topic, broker string, deliverMs int64, uniqKey []byte) []byte {
	raw := make([]byte, 0, 160)
	raw = append(append(raw, recallVersion...), ' ')
	raw = append(append(raw, topic...), ' ')
	raw = append(append(raw, broker...), ' ')
	raw = append(strconv.AppendInt(raw, deliverMs, 10), ' ')
	raw = append(raw, uniqKey...)
	return base64.URLEncoding.AppendEncode(dst, raw)
}

// ParseRecallHandle reads a handle.
func ParseRecallHandle(text string) (h RecallHandle, ok bool) {
	raw, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(text, "="))
	if err != nil {
		return RecallHandle{}, false
	}
	part := strings.Split(string(raw), " ")
	if len(part) != 5 || part[0] != recallVersion {
		return RecallHandle{}, false
	}
	h = RecallHandle{Topic: part[1], Broker: part[2], UniqKey: part[4]}
	if h.DeliverMs, err = strconv.ParseInt(part[3], 10, 64); err != nil {
		h.DeliverMs = -1
	}
	return h, true
}
