package convert

import (
	"errors"
	"strconv"
	"strings"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// CheckLiteTopic refuses a malformed name of a lite topic.
func CheckLiteTopic(name string, maxSize int) error {
	const code = v2.Code_ILLEGAL_LITE_TOPIC
	switch {
	case Blank(name):
		return Errorf(code, "lite topic cannot be the char sequence of whitespace")
	case len(name) > maxSize:
		return Errorf(code, "lite topic exceed the max size %d", maxSize)
	case !consistsOf(name, "_-"):
		return Errorf(code, "lite topic can only contain alphanumeric characters, hyphens(-), and underscores(_)")
	}
	return nil
}

// checkLightQueues refuses the names at which RocketMQ's broker stops dispatching, and those of lite topics.
func checkLightQueues(m *v2.Message) error {
	names := m.UserProperties[lightname.PropertyNames]
	if names == "" {
		return nil
	}
	for name := range strings.SplitSeq(names, ",") {
		if !lightname.Is(name) || lightname.IsLite(name) {
			return Errorf(v2.Code_ILLEGAL_MESSAGE_PROPERTY_KEY, "each name in %s must begin with %s, and none may be a lite topic's",
				lightname.PropertyNames, lightname.Prefix)
		}
	}
	return nil
}

// LightOffset returns the lite topic of a record and its offset there.
func LightOffset(record *message.View) (liteTopic string, offset int64, err error) {
	name, _ := message.PropertyGet(record.Properties, lightname.PropertyNames)
	number, _ := message.PropertyGet(record.Properties, lightname.PropertyOffsets)
	_, liteTopic, isLite := lightname.SplitLite(string(name))
	offset, err = strconv.ParseInt(string(number), 10, 64)
	if err != nil || !isLite {
		return "", 0, errors.New("a record does not name one lite topic and its offset there")
	}
	return liteTopic, offset, nil
}

// LiteCounts returns how often each record of a lite pop was delivered before, or nil if the broker does not tell.
func LiteCounts(header *remoting.PopLiteResponse, records int) []int32 {
	items := strings.Split(string(header.OrderCountInfo), ";")
	if len(items) != records {
		return nil
	}
	counts := make([]int32, records)
	for i, item := range items {
		if count, err := strconv.ParseInt(item[strings.LastIndexByte(item, ' ')+1:], 10, 32); err == nil {
			counts[i] = int32(count)
		}
	}
	return counts
}

// LiteAction returns the broker's name for the action of a request.
func LiteAction(action v2.LiteSubscriptionAction) (string, error) {
	name, known := v2.LiteSubscriptionAction_name[int32(action)]
	if !known {
		return "", Errorf(v2.Code_BAD_REQUEST, "the lite subscription action %d is unknown", action)
	}
	return name, nil
}

// OffsetOption translates an option, which may be nil.
func OffsetOption(option *v2.OffsetOption) *remoting.LiteOffsetOption {
	switch o := option.GetOffsetType().(type) {
	case *v2.OffsetOption_Policy_:
		return &remoting.LiteOffsetOption{Type: remoting.LiteOffsetPolicy, Value: int64(o.Policy)}
	case *v2.OffsetOption_Offset:
		return &remoting.LiteOffsetOption{Type: remoting.LiteOffsetAt, Value: o.Offset}
	case *v2.OffsetOption_TailN:
		return &remoting.LiteOffsetOption{Type: remoting.LiteOffsetTail, Value: o.TailN}
	case *v2.OffsetOption_Timestamp:
		return &remoting.LiteOffsetOption{Type: remoting.LiteOffsetTimestamp, Value: o.Timestamp}
	}
	return nil
}
