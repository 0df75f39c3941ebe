package due

import (
	"strconv"

	"github.com/wheelmq/wheelmq/message"
)

// OnWall appends props to dst with the times that consumers read moved from the message clock to the wall clock.
// precisionMs is that of TIMER_OUT_MS; it is 0 for a delay level, whose copy has no such times of its own.
func OnWall(dst, props []byte, wallOffsetMs, precisionMs int64) []byte {
	text, _ := message.PropertyGet(props, message.PropertyTimerDeliverMs)
	at, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil || precisionMs == 0 {
		return message.AppendWallOffset(append(dst, props...), wallOffsetMs)
	}
	at += wallOffsetMs
	var digits [20]byte
	dst = message.PropertyRemove(dst, props, message.PropertyTimerOutMs, message.PropertyTimerDeliverMs)
	dst = message.PropertyAppend(dst, message.PropertyTimerOutMs, strconv.AppendInt(digits[:0], message.TimerOut(at, precisionMs), 10))
	dst = message.PropertyAppend(dst, message.PropertyTimerDeliverMs, strconv.AppendInt(digits[:0], at, 10))
	return message.AppendWallOffset(dst, wallOffsetMs)
}

// isRelative reports whether a pending record is due by the message clock.
func isRelative(props []byte) bool {
	due, ok := message.DueOf(props)
	return ok && !due.Wall
}
