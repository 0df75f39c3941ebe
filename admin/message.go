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
	m := Message{
		Topic: string(v.Topic), QueueID: v.QueueID, QueueOffset: v.QueueOffset, CommitLogOffset: v.CommitLogOffset, Broker: broker,
		OffsetMsgID: string(message.AppendOffsetID(nil, v.StoreHost, v.CommitLogOffset)),
		BornMs:      v.BornTimestamp, StoreMs: v.StoreTimestamp, BornHost: v.BornHost.String(), ReconsumeTimes: v.ReconsumeTimes,
		Properties: make(map[string]string), Body: bytes.Clone(v.Body),
	}
	message.PropertyEach(v.Properties, func(name, value []byte) { m.Properties[string(name)] = string(value) })
	m.Tags = m.Properties[message.PropertyTags]
	m.Keys = m.Properties[message.PropertyKeys]
	m.MsgID = m.Properties[message.PropertyUniqKey]
	if m.MsgID == "" {
		m.MsgID = m.OffsetMsgID
	}
	if v.SysFlag&message.SysFlagCompressed != 0 {
		m.Compressed = compression.Format(m.Body)
	}
	return m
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
