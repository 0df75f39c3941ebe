package admin

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/wheelmq/wheelmq/internal/compression"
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
	Tags            string            `json:"tags,omitempty"`
	Keys            string            `json:"keys,omitempty"`
	BornMs          int64             `json:"bornMs"`  // the producer's clock, ms since the epoch
	StoreMs         int64             `json:"storeMs"` // the broker's clock
	BornHost        string            `json:"bornHost"`
	ReconsumeTimes  int32             `json:"reconsumeTimes"`
	Properties      map[string]string `json:"properties"`
	Compressed      string            `json:"compressed,omitempty"` // the format of a Body that cannot be decompressed
	Body            []byte            `json:"body"`                 // base64 in JSON
}

// MessageOf copies a record of the named broker.
func MessageOf(v *message.View, broker string) Message {
	m := Message{
		Topic: string(v.Topic), QueueID: v.QueueID, QueueOffset: v.QueueOffset, CommitLogOffset: v.CommitLogOffset, Broker: broker,
		OffsetMsgID: string(message.AppendOffsetID(nil, v.StoreHost, v.CommitLogOffset)),
		BornMs:      v.BornTimestamp, StoreMs: v.StoreTimestamp, BornHost: v.BornHost.String(), ReconsumeTimes: v.ReconsumeTimes,
		Properties: make(map[string]string), Body: bytes.Clone(v.Body),
	}
	message.PropertyEach(v.Properties, func(name, value []byte) { m.Properties[string(name)] = string(value) })
	m.Tags, m.Keys, m.MsgID = m.Properties[message.PropertyTags], m.Properties[message.PropertyKeys], m.Properties[message.PropertyUniqKey]
	if m.MsgID == "" {
		m.MsgID = m.OffsetMsgID
	}
	if v.SysFlag&message.SysFlagCompressed != 0 {
		m.decompress()
	}
	return m
}

// decompress leaves a body as it is stored if it is corrupt or too large.
func (m *Message) decompress() {
	body, err := compression.Decompress(m.Body, compression.MaxBytes)
	if err != nil {
		m.Compressed = compression.Format(m.Body)
		return
	}
	m.Body = body
}

// messagesOf parses the consecutive records in body.
func messagesOf(body []byte, broker string) (list []Message, err error) {
	for len(body) > 0 {
		v, err := message.Parse(body)
		if err != nil {
			return nil, fmt.Errorf("admin: decode a message of %s: %w", broker, err)
		}
		list = append(list, MessageOf(&v, broker))
		body = body[int(binary.BigEndian.Uint32(body)):]
	}
	return list, nil
}
