package processor

import "github.com/wheelmq/wheelmq/internal/base/decimal"

// appendStart adds a queue's start offset to startOffsetInfo.
func appendStart(dst []byte, retry byte, queueID int32, offset int64) []byte {
	dst = appendQueue(dst, retry)
	dst = decimal.Append(dst, int64(queueID))
	return decimal.Append(append(dst, ' '), offset)
}

// appendOffsets adds the offsets of a queue's messages to msgOffsetInfo.
func appendOffsets(dst []byte, retry byte, queueID int32, offsets []int64) []byte {
	dst = appendQueue(dst, retry)
	dst = decimal.Append(dst, int64(queueID))
	separator := byte(' ')
	for _, offset := range offsets {
		dst = decimal.Append(append(dst, separator), offset)
		separator = ','
	}
	return dst
}

// appendTimes adds the nonzero redelivery counts to orderCountInfo, and the queue's minimum for older clients.
func appendTimes(dst []byte, retry byte, queueID int32, offsets []int64, times []int32) []byte {
	least := times[0]
	for i, offset := range offsets {
		least = min(least, times[i])
		if times[i] == 0 {
			continue
		}
		dst = append(appendQueue(dst, retry), "qo"...)
		dst = decimal.Append(dst, int64(queueID))
		dst = decimal.Append(append(dst, '%'), offset)
		dst = decimal.Append(append(dst, ' '), int64(times[i]))
	}
	dst = decimal.Append(appendQueue(dst, retry), int64(queueID))
	return decimal.Append(append(dst, ' '), int64(least))
}

func appendQueue(dst []byte, retry byte) []byte {
	if len(dst) > 0 {
		dst = append(dst, ';')
	}
	return append(dst, retry, ' ')
}
