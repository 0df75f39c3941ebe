package processor

import (
	"github.com/wheelmq/wheelmq/internal/base/decimal"
	"github.com/wheelmq/wheelmq/remoting"
)

// handle holds the used fields of a receipt handle.
type handle struct {
	popTime   int64
	reviveQid int32
	retryV2   bool  // the message lies in the retry topic %RETRY%group+topic
	logOffset int64 // of the message; negative unless a proxy has written the handle
}

// stale is a pop time that no message has.
const stale = -1

// parseHandle parses a receipt handle of at least six fields: ckQueueOffset popTime invisibleTime reviveQid retryFlag
// brokerName queueId queueOffset commitLogOffset.
func parseHandle(text []byte) (h handle, err error) {
	var numbers [4]int64
	rest := text
	for i := range numbers {
		n, behind, ok := decimal.Cut(rest)
		if !ok || len(behind) == 0 || behind[0] != ' ' {
			return h, remoting.Errorf(remoting.SystemError,
				"the handle %q is malformed: field %d is not a number followed by a space", text, i+1)
		}
		numbers[i], rest = n, behind[1:]
	}
	retryFlag, rest := cutField(rest)
	if len(rest) == 0 {
		return h, remoting.Errorf(remoting.SystemError, "the handle %q is malformed: the broker name is missing", text)
	}
	h = handle{popTime: numbers[1], reviveQid: int32(numbers[3]), retryV2: string(retryFlag) == "2", logOffset: -1}
	for range 3 {
		_, rest = cutField(rest)
	}
	if logOffset, ok := decimal.Parse(rest); ok {
		h.logOffset = logOffset
	}
	return h, nil
}

// cutField cuts a text at its first space. The fields are too short for bytes.Cut to pay off.
func cutField(text []byte) (field, rest []byte) {
	for i, c := range text {
		if c == ' ' {
			return text[:i], text[i+1:]
		}
	}
	return text, nil
}
