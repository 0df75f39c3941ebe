package remoting

// PopLiteRequest is the header of POP_LITE_MESSAGE (200070). Text fields alias the frame.
type PopLiteRequest struct {
	ClientID      []byte
	ConsumerGroup []byte
	Topic         []byte // the parent
	MaxMsgNum     int32
	InvisibleTime int64 // ms
	PollTime      int64 // ms to wait for messages
	BornTime      int64 // ms, the client's clock; 0: now
	AttemptID     []byte
	// RepeatsSet is set by this server's proxy. A broker that lacks the client's complete set then answers at once with
	// SubscriptionNotExist, and the proxy repeats the set.
	RepeatsSet bool
}

func (h *PopLiteRequest) fields(f *headerFields) {
	f.bytes("clientId", &h.ClientID)
	f.bytes("consumerGroup", &h.ConsumerGroup)
	f.bytes("topic", &h.Topic)
	f.int32Or("maxMsgNum", &h.MaxMsgNum, 0)
	f.int64Or("invisibleTime", &h.InvisibleTime, 0)
	f.int64Or("pollTime", &h.PollTime, 0)
	f.int64Or("bornTime", &h.BornTime, 0)
	f.optBytes("attemptId", &h.AttemptID)
	f.mark("wheelmqRepeatsSet", &h.RepeatsSet)
}

// PopLiteResponse answers POP_LITE_MESSAGE.
type PopLiteResponse struct {
	PopTime       int64 // ms
	InvisibleTime int64 // ms
	ReviveQID     int32
	// OrderCountInfo has the earlier deliveries of each record, with ";" between. RocketMQ writes a number above 0 as
	// "0 qo0%<offset> <number>". nil: absent.
	OrderCountInfo []byte
}

func (h *PopLiteResponse) fields(f *headerFields) {
	f.int64("popTime", &h.PopTime)
	f.int64("invisibleTime", &h.InvisibleTime)
	f.int32("reviveQid", &h.ReviveQID)
	f.optPlain("orderCountInfo", &h.OrderCountInfo)
}

// NotifyUnsubscribeLiteRequest is the header of NOTIFY_UNSUBSCRIBE_LITE (200073), by which a broker tells a client of an
// exclusive group that another has taken a lite topic over.
type NotifyUnsubscribeLiteRequest struct {
	ClientID      string
	ConsumerGroup string
	LiteTopic     string
}

func (h *NotifyUnsubscribeLiteRequest) fields(f *headerFields) {
	f.text("clientId", &h.ClientID)
	f.text("consumerGroup", &h.ConsumerGroup)
	f.text("liteTopic", &h.LiteTopic)
}

// ParentTopicInfoRequest is the header of GET_PARENT_TOPIC_INFO (200075).
type ParentTopicInfoRequest struct {
	Topic string
}

func (h *ParentTopicInfoRequest) fields(f *headerFields) { f.text("topic", &h.Topic) }

// LiteTopicInfoRequest is the header of GET_LITE_TOPIC_INFO (200076).
type LiteTopicInfoRequest struct {
	ParentTopic string
	LiteTopic   string
}

func (h *LiteTopicInfoRequest) fields(f *headerFields) {
	f.text("parentTopic", &h.ParentTopic)
	f.text("liteTopic", &h.LiteTopic)
}

// LiteClientInfoRequest is the header of GET_LITE_CLIENT_INFO (200077).
type LiteClientInfoRequest struct {
	ParentTopic string
	Group       string
	ClientID    string
	MaxCount    int32 // names in the answer; 0: the default
}

func (h *LiteClientInfoRequest) fields(f *headerFields) {
	f.text("parentTopic", &h.ParentTopic)
	f.text("group", &h.Group)
	f.text("clientId", &h.ClientID)
	f.optInt32("maxCount", &h.MaxCount, 0)
}

// LiteGroupInfoRequest is the header of GET_LITE_GROUP_INFO (200078).
type LiteGroupInfoRequest struct {
	Group     string
	LiteTopic string // empty: all
	TopK      int32  // entries of each list; 0: the default
}

func (h *LiteGroupInfoRequest) fields(f *headerFields) {
	f.text("group", &h.Group)
	f.optText("liteTopic", &h.LiteTopic)
	f.int32Or("topK", &h.TopK, 0)
}

// TriggerLiteDispatchRequest is the header of TRIGGER_LITE_DISPATCH (200079).
type TriggerLiteDispatchRequest struct {
	Group    string
	ClientID string // empty: all
}

func (h *TriggerLiteDispatchRequest) fields(f *headerFields) {
	f.text("group", &h.Group)
	f.optText("clientId", &h.ClientID)
}

// ListLiteTopicsRequest is the header of ListLiteTopics. The answer is a LiteTopicList.
type ListLiteTopicsRequest struct {
	Topic string // the parent
	Group string // if not empty, the rows have this group's offsets
	After string // the Next of the page before
	Limit int32  // rows; 0: the default
	// ByLag asks for the lite topics in which Group is furthest behind, on one page, instead of all in the order of names.
	ByLag bool
}

func (h *ListLiteTopicsRequest) fields(f *headerFields) {
	f.text("topic", &h.Topic)
	f.optText("group", &h.Group)
	f.optText("after", &h.After)
	f.optInt32("limit", &h.Limit, 0)
	f.mark("byLag", &h.ByLag)
}
