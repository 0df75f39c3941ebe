package httpapi

import (
	"maps"
	"strings"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/messageline"
	"github.com/wheelmq/wheelmq/internal/model/compression"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/proxy/convert"
)

// content is what a producer has put into a message.
type content struct {
	Tags         string            `json:"tags,omitempty"`
	Keys         string            `json:"keys,omitempty"`
	MessageGroup string            `json:"messageGroup,omitempty"`
	LiteTopic    string            `json:"liteTopic,omitempty"`
	Properties   map[string]string `json:"properties,omitempty"`
	Compressed   string            `json:"compressed,omitempty"` // the format of a Body that is not decompressed
	Text         string            `json:"text,omitempty"`       // the body, when it is text
	Body         []byte            `json:"body,omitzero"`
}

// contentOfReceived takes over the properties of m.
func contentOfReceived(m *v2.Message) content {
	sys := m.SystemProperties
	c := content{
		Tags: sys.GetTag(), Keys: strings.Join(sys.Keys, " "), MessageGroup: sys.GetMessageGroup(), LiteTopic: sys.GetLiteTopic(),
		Properties: m.UserProperties, Body: m.Body,
	}
	if sys.BodyEncoding == v2.Encoding_GZIP {
		c.Compressed = compression.Format(m.Body)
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

// tidy leaves only the user's properties.
func (c content) tidy() content {
	maps.DeleteFunc(c.Properties, func(name, _ string) bool { return convert.Reserved(name) || name == message.PropertyShardingKey })
	return c
}

// encodeMessage writes a message with its body decompressed, and as text too if it is that. of is the message's content.
func (c *messageCall) encodeMessage(m any, of *content) error {
	body := compression.ContentOf(of.Body, of.Compressed)
	if body.Size > messageline.WholeBytes || of.Compressed != "" {
		of.Body, of.Compressed = []byte{}, body.Format
		return messageline.WriteAround(c.w, m, body)
	}
	if body.Text {
		of.Text = string(of.Body)
	}
	return c.encode(m)
}
