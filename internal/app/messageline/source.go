package messageline

import (
	"fmt"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/proxy/convert"
)

// propertySource holds an admin.Source. The import of an earlier release drops such a property, but refuses an unknown member.
const propertySource, sourceFormat = "__WMQ_EXPORT", "queues=%d first=%d type=%s"

// NoteSource makes the line tell an import about its topic.
func (l *Line) NoteSource(s admin.Source) {
	if s.Queues > 0 {
		collect.Put(&l.Properties, propertySource, fmt.Sprintf(sourceFormat, s.Queues, s.First, s.Type))
	}
}

func (l *Line) takeSource() {
	_, _ = fmt.Sscanf(l.Properties[propertySource], sourceFormat, &l.Source.Queues, &l.Source.First, &l.Source.Type) // the rest is unknown
	delete(l.Properties, propertySource)
}

// TopicType returns the type of the topic that the line was exported from, or else the type that a gRPC send of it would give one.
func (l *Line) TopicType() string {
	var properties []byte
	for name, value := range l.Properties {
		properties = message.PropertyAppend(properties, name, value)
	}
	switch {
	case l.Source.Type != "":
		return l.Source.Type
	case l.LiteTopic != "":
		return "LITE"
	case l.DueMs != 0 || l.delayMs != 0 || message.HasTimer(properties):
		return "DELAY"
	}
	return convert.Message(nil, &message.View{Properties: properties}).SystemProperties.MessageType.String()
}
