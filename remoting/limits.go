package remoting

import (
	"encoding/binary"

	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

// The limits of what a request may list.
const (
	maxFields = 1024
	// maxClientEntries applies to the requests of producers and consumers.
	maxClientEntries = 250_000
	// maxEntries applies to the others. A registration has two entries for each topic.
	maxEntries = 2_000_000
)

// errTooManyFields is returned for a header that was read to its end, so that the request can be answered.
var errTooManyFields = Errorf(SystemError, "the request has more than %d extFields", maxFields)

// CarriesMessages reports whether the body of a request is a message or a batch of them.
func CarriesMessages(code int32) bool {
	switch code {
	case SendMessage, SendMessageV2, SendBatchMessage, SendReplyMessage, SendReplyMessageV2:
		return true
	}
	return false
}

// MeasureBody returns the memory that decoding the body of a request needs, or an *Error if it lists too much.
func MeasureBody(cmd *Command) (bytes int, err error) {
	if CarriesMessages(cmd.Code) {
		return 0, nil
	}
	limit := maxEntries
	switch cmd.Code {
	case HeartBeat, CheckClientConfig, LockBatchMQ, UnlockBatchMQ, BatchAckMessage:
		limit = maxClientEntries
	}
	size := fastjson.Measure(cmd.Body)
	if size.Entries > limit {
		return 0, Errorf(SystemError, "the request's body lists %d entries, and the limit is %d", size.Entries, limit)
	}
	return size.Bytes, nil
}

// Lengths returns the length of the frame that b begins, of any size, and that of its part before the body. Both are 0
// if b is too short to tell. It reports false if no frame begins like b.
func Lengths(b []byte) (frame, head int, ok bool) {
	if len(b) >= 4 && (b[0] >= 0x80 || otherProtocol(b) != "") {
		return 0, 0, false
	}
	if len(b) < frameHead {
		return 0, 0, true
	}
	word := binary.BigEndian.Uint32(b[4:])
	frame, head = int(binary.BigEndian.Uint32(b))+4, frameHead+int(word&0xFFFFFF)
	return frame, head, head <= frame && SerializeType(word>>24) <= SerializeRocketMQ
}
