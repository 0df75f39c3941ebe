package httpapi

import (
	"maps"
	"strings"
	"unicode/utf8"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/model/compression"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/proxy/convert"
)

// clientBodyLimit is the largest body that RocketMQ's producers send, in bytes before compression.
const clientBodyLimit = 4 << 20

// content is what a producer has put into a message.
type content struct {
	Tags         string            `json:"tags,omitempty"`
	Keys         string            `json:"keys,omitempty"`
	MessageGroup string            `json:"messageGroup,omitempty"`
	LiteTopic    string            `json:"liteTopic,omitempty"`
	Properties   map[string]string `json:"properties,omitempty"`
	Compressed   string            `json:"compressed,omitempty"` // the format of a Body that is not decompressed
	Text         string            `json:"text,omitempty"`       // the body, when it is text
	Body         []byte            `json:"body,omitempty"`
}

// contentOfReceived takes over the properties of m.
func contentOfReceived(m *v2.Message, maxMessageSize int64) content {
	sys := m.SystemProperties
	c := content{
		Tags: sys.GetTag(), Keys: strings.Join(sys.Keys, " "), MessageGroup: sys.GetMessageGroup(), LiteTopic: sys.GetLiteTopic(),
		Properties: m.UserProperties, Body: m.Body,
	}
	if sys.BodyEncoding == v2.Encoding_GZIP {
		if plain, err := compression.Decompress(m.Body, max(maxMessageSize, clientBodyLimit)); err == nil {
			c.Body = plain
		} else {
			c.Compressed = compression.Format(m.Body)
		}
	}
	return c.tidy()
}

// contentOfPending takes over the properties of m.
func contentOfPending(m *control.Message) content {
	c := content{
		Tags: m.Tags, Keys: m.Keys, MessageGroup: m.Properties[message.PropertyShardingKey], LiteTopic: m.Properties[lightname.PropertyLite],
		Properties: m.Properties, Compressed: m.Compressed, Body: m.Body,
	}
	return c.tidy()
}

// tidy leaves only the user's properties, and adds the text.
func (c content) tidy() content {
	maps.DeleteFunc(c.Properties, func(name, _ string) bool { return convert.Reserved(name) || name == message.PropertyShardingKey })
	if c.Compressed == "" && utf8.Valid(c.Body) {
		c.Text = string(c.Body)
	}
	return c
}
