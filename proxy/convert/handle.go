package convert

import (
	"strconv"
	"strings"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// Handle is a receipt handle in RocketMQ's format: these fields in this order, separated by spaces.
// It holds all that a proxy needs, so it works with any proxy of the cluster.
type Handle struct {
	StartOffset     int64
	PopTime         int64 // ms
	InvisibleMs     int64
	ReviveQueue     int64
	Retry           int64 // 0: the topic itself; 1 and 2: the version of its retry topic
	Broker          string
	QueueID         int64
	Offset          int64
	CommitLogOffset int64 // -1 if absent, as in the broker's handles
	// LiteTopic is this server's addition, for a message of a lite group. Offset then counts in the lite topic.
	LiteTopic string
}

const (
	brokerField   = 5
	maxHandleSize = 512
)

func (h *Handle) numbers() [9]*int64 {
	return [...]*int64{
		&h.StartOffset, &h.PopTime, &h.InvisibleMs, &h.ReviveQueue, &h.Retry, nil, &h.QueueID, &h.Offset, &h.CommitLogOffset,
	}
}

var errHandle = Errorf(v2.Code_INVALID_RECEIPT_HANDLE, "receipt handle is invalid")

// ParseHandle reads a handle of eight to ten fields.
func ParseHandle(text string) (h Handle, err error) {
	if len(text) > maxHandleSize {
		return Handle{}, errHandle
	}
	for i, number := range h.numbers() {
		var field string
		field, text, _ = strings.Cut(text, " ")
		switch {
		case i == brokerField:
			h.Broker = field
		case field == "" && number == &h.CommitLogOffset:
			*number = -1
		default:
			if *number, err = strconv.ParseInt(field, 10, 64); err != nil {
				return Handle{}, errHandle
			}
		}
	}
	if h.Retry < 0 || h.Retry > 2 || h.QueueID != int64(int32(h.QueueID)) {
		return Handle{}, errHandle
	}
	h.LiteTopic = text
	return h, nil
}

// Append appends the handle as brokers read it, without the lite topic.
func (h *Handle) Append(dst []byte) []byte {
	for i, number := range h.numbers() {
		if i == brokerField {
			dst = append(dst, h.Broker...)
		} else {
			dst = strconv.AppendInt(dst, *number, 10)
		}
		dst = append(dst, ' ')
	}
	return dst[:len(dst)-1]
}

// String returns the handle's text.
func (h *Handle) String() string {
	var text [128]byte
	if h.LiteTopic != "" {
		return string(h.Append(text[:0])) + " " + h.LiteTopic
	}
	return string(h.Append(text[:0]))
}

// Names reports whether a record of the handle's topic has the place that the handle gives.
func (h *Handle) Names(record *message.View) bool {
	if h.LiteTopic == "" {
		return int64(record.QueueID) == h.QueueID && record.QueueOffset == h.Offset
	}
	liteTopic, offset, err := LightOffset(record)
	return err == nil && liteTopic == h.LiteTopic && offset == h.Offset
}

// StoredTopic returns the topic in which the message lies.
func (h *Handle) StoredTopic(topic, group string) string {
	switch h.Retry {
	case 1:
		return message.PrefixRetry + group + "_" + topic
	case 2:
		return message.PrefixRetry + group + "+" + topic
	}
	return topic
}

// Popped derives handles and delivery counts from the header of a pop response.
type Popped struct {
	Header               remoting.PopMessageResponse
	Broker, Topic, Group string
}

// Handle returns the handle of one of the response's records.
func (p *Popped) Handle(record *message.View) Handle {
	// The broker writes the handle into a retry, which it presents under the original topic.
	if text, ok := message.PropertyGet(record.Properties, message.PropertyPopCK); ok {
		if h, err := ParseHandle(string(text)); err == nil && h.PopTime == p.Header.PopTime {
			h.CommitLogOffset = record.CommitLogOffset
			return h
		}
	}
	h := Handle{
		PopTime: p.Header.PopTime, InvisibleMs: p.Header.InvisibleTime, ReviveQueue: int64(p.Header.ReviveQID),
		Broker: p.Broker, QueueID: int64(record.QueueID), Offset: record.QueueOffset, CommitLogOffset: record.CommitLogOffset,
	}
	for h.Retry = 0; h.Retry < 2 && h.StoredTopic(p.Topic, p.Group) != string(record.Topic); {
		h.Retry++
	}
	h.StartOffset = lookUp(p.Header.StartOffsetInfo, h.Retry, strconv.Itoa(int(h.QueueID)), h.Offset)
	return h
}

// OrderCount returns how often an ordered pop has handed out a message before.
func (p *Popped) OrderCount(h *Handle) int32 {
	info := p.Header.OrderCountInfo
	if len(info) == 0 {
		return 0
	}
	queue := strconv.Itoa(int(h.QueueID))
	return int32(lookUp(info, h.Retry, "qo"+queue+"%"+strconv.FormatInt(h.Offset, 10), lookUp(info, h.Retry, queue, 0)))
}

// lookUp returns the number of the entry "retry key number" in a list separated by semicolons.
func lookUp(list []byte, retry int64, key string, absent int64) int64 {
	prefix := strconv.Itoa(int(retry)) + " " + key + " "
	for entry := range strings.SplitSeq(string(list), ";") {
		if number, ok := strings.CutPrefix(entry, prefix); ok {
			if n, err := strconv.ParseInt(number, 10, 64); err == nil {
				return n
			}
		}
	}
	return absent
}
