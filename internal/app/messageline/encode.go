package messageline

import (
	"encoding/base64"
	"io"
	"maps"
	"slices"
	"strconv"
	"sync"

	"github.com/wheelmq/wheelmq/remoting"
)

// A lineEncoder writes what the tags of Line say. Reflection would take half the time of an export.
type lineEncoder struct {
	out   []byte
	names []string
}

var lineEncoders = sync.Pool{New: func() any { return new(lineEncoder) }}

// writeWhole writes a line in one piece. The member text repeats a body that isText.
func writeWhole(to io.Writer, l *Line, isText bool) error {
	e := lineEncoders.Get().(*lineEncoder)
	defer lineEncoders.Put(e)
	e.out = e.out[:0]
	e.text(`{"topic":`, l.Topic)
	e.number(`,"queueId":`, int64(l.QueueID))
	e.number(`,"queueOffset":`, l.QueueOffset)
	e.number(`,"commitLogOffset":`, l.CommitLogOffset)
	e.optional(`,"broker":`, l.Broker)
	e.text(`,"msgId":`, l.MsgID)
	e.text(`,"offsetMsgId":`, l.OffsetMsgID)
	e.optional(`,"liteTopic":`, l.LiteTopic)
	e.optional(`,"tags":`, l.Tags)
	e.optional(`,"keys":`, l.Keys)
	e.number(`,"bornMs":`, l.BornMs)
	e.number(`,"storeMs":`, l.StoreMs)
	e.text(`,"bornHost":`, l.BornHost)
	e.number(`,"reconsumeTimes":`, int64(l.ReconsumeTimes))
	e.properties(`,"properties":`, l.Properties)
	e.optional(`,"compressed":`, l.Compressed)
	e.raw(`,"body":"`)
	e.out = base64.StdEncoding.AppendEncode(e.out, l.Body)
	e.raw(`"`)
	if isText && len(l.Body) > 0 {
		e.raw(`,"text":`)
		e.out = remoting.AppendJSONString(e.out, l.Body)
	}
	if l.DueMs != 0 {
		e.number(`,"dueMs":`, l.DueMs)
	}
	e.raw("}\n")
	_, err := to.Write(e.out)
	return err
}

func (e *lineEncoder) raw(json string) { e.out = append(e.out, json...) }

func (e *lineEncoder) number(before string, n int64) {
	e.raw(before)
	e.out = strconv.AppendInt(e.out, n, 10)
}

func (e *lineEncoder) text(before, text string) {
	e.raw(before)
	e.out = remoting.AppendJSONString(e.out, text)
}

func (e *lineEncoder) optional(before, text string) {
	if text != "" {
		e.text(before, text)
	}
}

func (e *lineEncoder) properties(before string, properties map[string]string) {
	e.raw(before)
	if properties == nil {
		e.raw("null")
		return
	}
	e.names = slices.AppendSeq(e.names[:0], maps.Keys(properties))
	slices.Sort(e.names)
	e.raw("{")
	separator := ""
	for _, name := range e.names {
		e.text(separator, name)
		e.text(":", properties[name])
		separator = ","
	}
	e.raw("}")
}
