package admin

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/internal/model/compression"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/message"
)

// Message is a stored message.
type Message struct {
	Topic           string            `json:"topic"`
	QueueID         int32             `json:"queueId"`
	QueueOffset     int64             `json:"queueOffset"`
	CommitLogOffset int64             `json:"commitLogOffset"`
	Broker          string            `json:"broker,omitempty"`
	MsgID           string            `json:"msgId"`       // the client's (UNIQ_KEY), else OffsetMsgID
	OffsetMsgID     string            `json:"offsetMsgId"` // address and log offset
	LiteTopic       string            `json:"liteTopic,omitempty"`
	Tags            string            `json:"tags,omitempty"`
	Keys            string            `json:"keys,omitempty"`
	BornMs          int64             `json:"bornMs"`  // the producer's clock, ms since the epoch
	StoreMs         int64             `json:"storeMs"` // the broker's clock
	BornHost        string            `json:"bornHost"`
	ReconsumeTimes  int32             `json:"reconsumeTimes"`
	Properties      map[string]string `json:"properties"`
	Compressed      string            `json:"compressed,omitempty"` // the format of a Body that is not decompressed
	Body            []byte            `json:"body"`                 // base64 in JSON
}

// MessageOf copies a record of the named broker and decompresses its body.
func MessageOf(v *message.View, broker string) Message {
	m := StoredMessageOf(v, broker)
	m.Decompress()
	return m
}

// StoredMessageOf copies a record of the named broker with its body as it is stored.
func StoredMessageOf(v *message.View, broker string) Message {
	var id [64]byte
	m := Message{
		Topic: string(v.Topic), QueueID: v.QueueID, QueueOffset: v.QueueOffset, CommitLogOffset: v.CommitLogOffset, Broker: broker,
		OffsetMsgID: string(message.AppendOffsetID(id[:0], v.StoreHost, v.CommitLogOffset)),
		BornMs:      v.BornTimestamp, StoreMs: v.StoreTimestamp, BornHost: v.BornHost.String(), ReconsumeTimes: v.ReconsumeTimes,
		Properties: make(map[string]string), Body: bytes.Clone(v.Body),
	}
	message.PropertyEach(v.Properties, func(name, value []byte) { m.Properties[string(name)] = string(value) })
	m.LiteTopic = m.Properties[lightname.PropertyLite]
	m.Tags = m.Properties[message.PropertyTags]
	m.Keys = m.Properties[message.PropertyKeys]
	m.MsgID = cmp.Or(m.Properties[message.PropertyUniqKey], m.OffsetMsgID)
	if v.SysFlag&message.SysFlagCompressed != 0 {
		m.Compressed = compression.Format(m.Body)
	}
	return m
}

// LightOffset returns the offset that the record has in a light queue, if it names one. A retry or a dead letter names
// those of its original.
func (m *Message) LightOffset(name string) (offset int64, ok bool) {
	i := slices.Index(strings.Split(m.Properties[lightname.PropertyNames], ","), name)
	offsets := strings.Split(m.Properties[lightname.PropertyOffsets], ",")
	if i < 0 || i >= len(offsets) {
		return 0, false
	}
	offset, err := strconv.ParseInt(offsets[i], 10, 64)
	return offset, err == nil
}

// offsetIn returns the offset of a record in the topic or light queue from which it was read.
func (m *Message) offsetIn(name string) int64 {
	if offset, ok := m.LightOffset(name); ok {
		return offset
	}
	return m.QueueOffset
}

// Decompress replaces a compressed body with its content, unless it is corrupt or too large.
func (m *Message) Decompress() {
	if m.Compressed == "" {
		return
	}
	if body, err := compression.Decompress(m.Body, compression.MaxBytes); err == nil {
		m.Body, m.Compressed = body, ""
	}
}

// decompressed decompresses as many bodies of a list as its budget allows.
func (c *Client) decompressed(list []Message) []Message {
	if c.opts.StoredBodies {
		return list
	}
	var budget compression.Budget
	for i := range list {
		list[i].Body, list[i].Compressed = budget.Decompress(list[i].Body, list[i].Compressed)
	}
	return list
}

// messagesOf parses the consecutive records in body. Their bodies stay as they are stored.
func messagesOf(body []byte, broker string) (list []Message, err error) {
	for len(body) > 0 {
		v, err := message.Parse(body)
		if err != nil {
			return nil, fmt.Errorf("admin: decode a message of %s: %w", broker, err)
		}
		list = append(list, StoredMessageOf(&v, broker))
		body = body[int(binary.BigEndian.Uint32(body)):]
	}
	return list, nil
}
