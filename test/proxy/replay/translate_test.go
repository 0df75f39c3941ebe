package replay

import (
	"slices"
	"strings"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/wheelmq/wheelmq/internal/testing/lists"
)

// translator replaces the handles and times in recorded requests with those of this run.
type translator struct {
	handles map[string]string        // by handleKey of the recorded one
	shifts  map[string]time.Duration // of delayed messages, by id
	// liteHandles are by the whole recorded one: those of two lite topics may differ only in the log offset.
	liteHandles map[string]string
}

func newTranslator() translator {
	return translator{handles: map[string]string{}, shifts: map[string]time.Duration{}, liteHandles: map[string]string{}}
}

// Positions in a receipt handle.
const (
	brokerField    = 5
	logOffsetField = 8
)

// handleKey omits the fields of a receipt handle that the recorded probes have damaged on purpose.
func handleKey(handle string) string {
	parts := strings.Fields(handle)
	if len(parts) < logOffsetField {
		return handle
	}
	return strings.Join(slices.Delete(parts[:logOffsetField], brokerField, brokerField+1), " ")
}

// handle returns this run's handle for a recorded one, with the same damage.
func (t *translator) handle(recorded string) string {
	if ours, known := t.liteHandles[recorded]; known {
		return ours
	}
	ours, known := t.handles[handleKey(recorded)]
	if !known || recorded == "" {
		return recorded
	}
	from, to := strings.Fields(recorded), strings.Fields(ours)
	if len(to) > logOffsetField {
		to[brokerField] = from[brokerField]
		if len(from) == logOffsetField {
			to = to[:logOffsetField]
		}
	}
	return strings.Join(to, " ")
}

func (t *translator) translate(request proto.Message) proto.Message {
	request = proto.Clone(request)
	switch r := request.(type) {
	case *v2.AckMessageRequest:
		for _, e := range r.Entries {
			e.ReceiptHandle = t.handle(e.ReceiptHandle)
		}
	case *v2.ChangeInvisibleDurationRequest:
		r.ReceiptHandle = t.handle(r.ReceiptHandle)
	case *v2.ForwardMessageToDeadLetterQueueRequest:
		r.ReceiptHandle = t.handle(r.ReceiptHandle)
	case *v2.RecallMessageRequest:
		r.RecallHandle = t.handle(r.RecallHandle)
	case *v2.SendMessageRequest:
		for _, m := range r.Messages {
			if p := m.SystemProperties; p.GetDeliveryTimestamp() != nil {
				if p.BornTimestamp.Nanos == 0 {
					// A virtual clock counts the delay from the born time, which the Python client rounds down.
					p.DeliveryTimestamp.Seconds--
				}
				t.shifts[p.MessageId] = time.Since(p.BornTimestamp.AsTime()).Truncate(time.Millisecond)
				shift(p, t.shifts[p.MessageId])
			}
		}
	}
	return request
}

func shift(p *v2.SystemProperties, by time.Duration) {
	p.BornTimestamp = timestamppb.New(p.BornTimestamp.AsTime().Add(by))
	p.DeliveryTimestamp = timestamppb.New(p.DeliveryTimestamp.AsTime().Add(by))
}

// restoreTimes moves a received delayed message back to the time of the recording.
func (t *translator) restoreTimes(m *v2.Message) *v2.Message {
	if by, shifted := t.shifts[m.SystemProperties.MessageId]; shifted {
		shift(m.SystemProperties, -by)
	}
	return m
}

// learn pairs the handles in recorded and actual responses.
func (t *translator) learn(recorded, actual []proto.Message) {
	from, to := handlesOf(recorded), handlesOf(actual)
	for i := range min(len(from), len(to)) {
		t.handles[handleKey(from[i])] = to[i]
	}
}

func handlesOf(responses []proto.Message) (handles []string) {
	// The order of the queues within a poll is arbitrary.
	messages := messagesOf(responses...)
	slices.SortStableFunc(messages, func(a, b *v2.Message) int {
		return strings.Compare(a.SystemProperties.MessageId, b.SystemProperties.MessageId)
	})
	handles = lists.Map(messages, func(m *v2.Message) string { return m.SystemProperties.GetReceiptHandle() })
	for _, response := range responses {
		switch r := response.(type) {
		case *v2.ChangeInvisibleDurationResponse:
			handles = append(handles, r.ReceiptHandle)
		case *v2.SendMessageResponse:
			for _, e := range r.Entries {
				handles = append(handles, e.RecallHandle)
			}
		}
	}
	return handles
}
