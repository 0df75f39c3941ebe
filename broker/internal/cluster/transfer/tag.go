package transfer

import (
	"bytes"
	"strconv"

	"github.com/wheelmq/wheelmq/message"
)

// A record of a transfer has one of these in __WMQ_JOB, which no delivered copy keeps:
//
//	to:DUE:GROUP                 the message has left for a group
//	from:BATCH:OFFSET:STOREDMS   the message has arrived; the last two are those of its source record
const (
	leftPrefix    = message.JobLeft
	arrivedPrefix = "from:"
)

// Tag returns the __WMQ_JOB value of a departure for a group.
func Tag(group string, due message.Due) []byte {
	return append(append(due.AppendTo([]byte(leftPrefix)), ':'), group...)
}

func parseLeft(props []byte) (group []byte, due message.Due, ok bool) {
	tag, _ := message.PropertyGet(props, message.PropertyJob)
	rest, ok := bytes.CutPrefix(tag, []byte(leftPrefix))
	if !ok {
		return nil, due, false
	}
	dueText, group, _ := bytes.Cut(rest, []byte(":"))
	due, ok = message.ParseDue(dueText)
	return group, due, ok && len(group) > 0
}

// A position locates a record in the source's log.
type position struct {
	Offset   int64 `json:"offset"`
	StoredMs int64 `json:"storedMs"`
}

// covers reports whether a stream at p has passed a record. The time tells a new record from an old one at the same
// offset, after the source has lost part or all of its log.
func (p position) covers(record position) bool {
	return record.Offset <= p.Offset && record.StoredMs <= p.StoredMs
}

func (p *position) pass(record position) {
	p.Offset, p.StoredMs = record.Offset, max(p.StoredMs, record.StoredMs)
}

func appendArrived(dst []byte, batch int64, source position) []byte {
	dst = strconv.AppendInt(append(dst, arrivedPrefix...), batch, 10)
	dst = strconv.AppendInt(append(dst, ':'), source.Offset, 10)
	return strconv.AppendInt(append(dst, ':'), source.StoredMs, 10)
}

func parseArrived(props []byte) (batch int64, source position, ok bool) {
	tag, _ := message.PropertyGet(props, message.PropertyJob)
	rest, ok := bytes.CutPrefix(tag, []byte(arrivedPrefix))
	if !ok {
		return 0, source, false
	}
	for _, n := range [...]*int64{&batch, &source.Offset, &source.StoredMs} {
		var text []byte
		var err error
		text, rest, _ = bytes.Cut(rest, []byte(":"))
		if *n, err = strconv.ParseInt(string(text), 10, 64); err != nil {
			return 0, position{}, false
		}
	}
	return batch, source, true
}
