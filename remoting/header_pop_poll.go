package remoting

// PeekMessageRequest is the header of PEEK_MESSAGE (200052). Text fields alias the frame.
type PeekMessageRequest struct {
	ConsumerGroup []byte
	Topic         []byte
	QueueID       int32 // -1: any
	MaxMsgNums    int32
}

func (h *PeekMessageRequest) fields(f *headerFields) {
	f.bytes("consumerGroup", &h.ConsumerGroup)
	f.bytes("topic", &h.Topic)
	f.int32Or("queueId", &h.QueueID, 0)
	f.int32Or("maxMsgNums", &h.MaxMsgNums, 0)
}

// NotificationRequest is the header of NOTIFICATION (200054). Text fields alias the frame.
type NotificationRequest struct {
	ConsumerGroup  []byte
	Topic          []byte
	QueueID        int32 // -1: any
	PollTime       int64 // ms to wait for messages
	BornTime       int64 // ms, the client's clock; 0: now
	Order          bool
	AttemptID      []byte
	ExpressionType []byte // nil means TAG
	Expression     []byte
	// IsLiteConsumer asks whether ClientID has something to pop in its lite topics (RocketMQ 5.5.1).
	IsLiteConsumer bool
	ClientID       []byte
	RepeatsSet     bool // as in PopLiteRequest
}

func (h *NotificationRequest) fields(f *headerFields) {
	f.bytes("consumerGroup", &h.ConsumerGroup)
	f.bytes("topic", &h.Topic)
	f.int32Or("queueId", &h.QueueID, 0)
	f.int64Or("pollTime", &h.PollTime, 0)
	f.int64Or("bornTime", &h.BornTime, 0)
	f.boolOr("order", &h.Order, false)
	f.optBytes("attemptId", &h.AttemptID)
	f.optBytes("expType", &h.ExpressionType)
	f.optBytes("exp", &h.Expression)
	f.mark("isLiteConsumer", &h.IsLiteConsumer)
	f.optBytes("clientId", &h.ClientID)
	f.mark("wheelmqRepeatsSet", &h.RepeatsSet)
}

// NotificationResponse answers NOTIFICATION.
type NotificationResponse struct {
	HasMsg      bool
	PollingFull bool // too many requests are waiting
}

func (h *NotificationResponse) fields(f *headerFields) {
	f.boolOr("hasMsg", &h.HasMsg, false)
	f.boolOr("pollingFull", &h.PollingFull, false)
}

// PollingInfoRequest is the header of POLLING_INFO (200055). Text fields alias the frame.
type PollingInfoRequest struct {
	ConsumerGroup []byte
	Topic         []byte
	QueueID       int32 // -1: pops from any queue
}

func (h *PollingInfoRequest) fields(f *headerFields) {
	f.bytes("consumerGroup", &h.ConsumerGroup)
	f.bytes("topic", &h.Topic)
	f.int32Or("queueId", &h.QueueID, 0)
}

// PollingInfoResponse answers POLLING_INFO.
type PollingInfoResponse struct {
	PollingNum int32 // pops that are held
}

func (h *PollingInfoResponse) fields(f *headerFields) {
	f.int32("pollingNum", &h.PollingNum)
}
