package processor

import (
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/remoting"
)

// topicOrLite returns the queue of the lite topic that a request names beside its topic, or else that topic.
func topicOrLite(fields *remoting.Fields, topicName []byte) []byte {
	if lite, _ := fields.Get("liteTopic"); len(lite) > 0 {
		return lightname.AppendLite(nil, topicName, lite)
	}
	return topicName
}
