package httpapi

import (
	"bytes"
	"fmt"
	"net/netip"
	"strings"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/internal/app/messageline"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/model/ttl"
	"github.com/wheelmq/wheelmq/internal/text/instant"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/proxy"
	"github.com/wheelmq/wheelmq/proxy/convert"
)

var sendParameters = []string{"delay", "at", "key", "tag", "name", "dedupKey", "ttl", "messageGroup", "lane", "liteTopic", "property"}

// draft is a message as a query or an entry of a list gives it.
type draft struct {
	Text       *string           `json:"text"`
	Body       []byte            `json:"body"`
	Binary     bool              `json:"binary"` // Body is meant as base64
	Tags       string            `json:"tags"`
	Keys       string            `json:"keys"`
	Properties map[string]string `json:"properties"`
	LiteTopic  string            `json:"liteTopic"`

	Delay *operations.Duration `json:"delay"`
	At    *timeMember          `json:"at"`
	DueMs *timeMember          `json:"dueMs"` // At, under its name in answers

	Name         string   `json:"name"`
	DedupKey     string   `json:"dedupKey"`
	TTL          lifetime `json:"ttl"`
	MessageGroup string   `json:"messageGroup"`
	Lane         string   `json:"lane"`
}

func (c *messageCall) draftOfQuery() (d draft, err error) {
	q := c.query
	if len(q) == 0 {
		return d, nil
	}
	d = draft{
		Tags: q.Get("tag"), Keys: strings.Join(q["key"], " "), LiteTopic: q.Get("liteTopic"),
		Name: q.Get("name"), DedupKey: q.Get("dedupKey"), MessageGroup: q.Get("messageGroup"), Lane: q.Get("lane"),
	}
	if c.has("at") {
		d.At = new(timeMember(c.timeParameter("at")))
	}
	if c.has("delay") {
		delay, err := c.duration("delay")
		if err != nil {
			return d, err
		}
		d.Delay = new(operations.Duration(delay))
	}
	if c.has("ttl") {
		if d.TTL, err = parseLifetime(q.Get("ttl")); err != nil {
			return d, invalid("%v", err)
		}
	}
	for _, assignment := range q["property"] {
		name, value, _ := strings.Cut(assignment, "=")
		if name == "" || value == "" {
			return d, invalid("property=%.100q: want property=NAME=VALUE", assignment)
		}
		if err := d.set(name, value); err != nil {
			return d, err
		}
	}
	return d, nil
}

// set adds a property, unless the value is empty.
func (d *draft) set(name, value string) error {
	if value == "" {
		return nil
	}
	if other, twice := d.Properties[name]; twice && other != value {
		return invalid("the property %.100s has two values, %.100q and %.100q", name, other, value)
	}
	if d.Properties == nil {
		d.Properties = make(map[string]string)
	}
	d.Properties[name] = value
	return nil
}

// complete turns the members that abbreviate a body or a property into those.
func (d *draft) complete() error {
	if d.Text != nil {
		if d.Body != nil && !bytes.Equal(d.Body, []byte(*d.Text)) {
			return invalid("text and body differ: give one of the two")
		}
		d.Body = []byte(*d.Text)
	}
	for _, p := range [...][2]string{
		{message.PropertyTimerKey, d.Name}, {message.PropertyDedupKey, d.DedupKey}, {ttl.Property, string(d.TTL)},
		{message.PropertyLane, d.Lane},
	} {
		if err := d.set(p[0], p[1]); err != nil {
			return err
		}
	}
	if err := messageline.CheckTyped(d.Tags, d.Properties); err != nil {
		return invalid("%v", err)
	}
	return nil
}

// outgoing makes a message of a draft, and checks the permissions for it.
func (c *messageCall) outgoing(d *draft) (out proxy.Outgoing, err error) {
	if err := d.complete(); err != nil {
		return out, err
	}
	if int64(len(d.Body)) > c.direct.Config().MaxMessageSize {
		return out, c.bodyTooLarge(fmt.Sprint(len(d.Body)))
	}
	var id [32]byte
	sys := &v2.SystemProperties{
		MessageId: string(message.AppendUniqKey(id[:0], netip.Addr{}, c.direct.NowMillis())),
		Keys:      message.SplitKeys(d.Keys), Tag: optional(d.Tags), MessageGroup: optional(d.MessageGroup), LiteTopic: optional(d.LiteTopic),
	}
	out.Message = &v2.Message{Topic: &v2.Resource{Name: c.topic}, Body: d.Body, UserProperties: d.Properties, SystemProperties: sys}
	out.Delay = (*time.Duration)(d.Delay)
	member, at := "at", d.At
	if at == nil {
		member, at = "dueMs", d.DueMs
	} else if d.DueMs != nil {
		return out, invalid("both at and dueMs: give one of the two")
	}
	if at != nil {
		if d.Delay != nil {
			return out, errDelayAndAt
		}
		due, err := c.readTime(member, string(*at))
		if err != nil {
			return out, err
		}
		sys.DeliveryTimestamp = convert.Timestamp(due.UnixMilli())
	}
	if c.caller != nil && len(d.Properties) > 0 { // a property may name light queues
		err = c.permit(&v2.SendMessageRequest{Messages: []*v2.Message{out.Message}})
	}
	return out, err
}

var errDelayAndAt = invalid("both a delay and a time: give one of the two")

func optional(text string) *string {
	if text == "" {
		return nil
	}
	return new(text)
}

// readTime reads the value of at. A relative time counts from the server's clock, which may be virtual.
func (c *messageCall) readTime(name, text string) (time.Time, error) {
	read, err := instant.Parse(text, time.UnixMilli(c.direct.NowMillis()).UTC())
	if err != nil {
		return time.Time{}, invalid("%s: %.100q is not a time: %v", name, text, err)
	}
	if read.ZoneAssumed {
		c.responseHeader.Set(assumedZoneHeader, read.At.Location().String())
	}
	return read.At, nil
}

// timeMember is a text or a number in JSON that holds a time.
type timeMember string

// UnmarshalJSON implements json.Unmarshaler.
func (m *timeMember) UnmarshalJSON(b []byte) error {
	*m = timeMember(operations.TextOf(b))
	return nil
}
