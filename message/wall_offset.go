package message

import "strconv"

// WallOffsetOf returns the value of __WMQ_WALL, or 0.
func WallOffsetOf(props []byte) (ms int64) {
	text, ok := PropertyGet(props, PropertyWallOffset)
	if !ok {
		return 0
	}
	ms, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil {
		return 0
	}
	return ms
}

// AppendWallOffset appends __WMQ_WALL unless the offset is 0.
func AppendWallOffset(props []byte, ms int64) []byte {
	if ms == 0 {
		return props
	}
	var digits [20]byte
	return PropertyAppend(props, PropertyWallOffset, strconv.AppendInt(digits[:0], ms, 10))
}

// MessageTime returns the store timestamp of a waiting record on the message clock.
func (v *View) MessageTime() int64 { return v.StoreTimestamp - WallOffsetOf(v.Properties) }
