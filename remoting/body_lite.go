package remoting

// LiteSubscriptionBody is the body of LITE_SUBSCRIPTION_CTL (200071).
type LiteSubscriptionBody struct {
	SubscriptionSet []LiteSubscription `json:"subscriptionSet"`
}

// The actions of a LiteSubscription.
const (
	LitePartialAdd     = "PARTIAL_ADD"
	LitePartialRemove  = "PARTIAL_REMOVE"
	LiteCompleteAdd    = "COMPLETE_ADD" // replaces the client's set
	LiteCompleteRemove = "COMPLETE_REMOVE"
)

// LiteSubscription is a change of one client's set of lite topics.
type LiteSubscription struct {
	Action       string            `json:"action"`
	ClientID     string            `json:"clientId"`
	Group        string            `json:"group"`
	LiteTopicSet []string          `json:"liteTopicSet,omitzero"`
	OffsetOption *LiteOffsetOption `json:"offsetOption,omitempty"` // of LitePartialAdd
	Topic        string            `json:"topic"`                  // the parent
	Version      int64             `json:"version"`                // ignored
	// Repeated marks a LiteCompleteAdd that comes from a proxy's memory, which may be stale. It removes nothing, and a
	// broker that has a complete set ignores it.
	Repeated bool `json:"wheelmqRepeated,omitempty"`
}

// LiteOffsetOption moves a group's offset in the lite topics that a client adds.
type LiteOffsetOption struct {
	Type  string `json:"type"`
	Value int64  `json:"value"`
}

// The types of a LiteOffsetOption.
const (
	LiteOffsetPolicy    = "POLICY"
	LiteOffsetAt        = "OFFSET"
	LiteOffsetTail      = "TAIL_N"
	LiteOffsetTimestamp = "TIMESTAMP" // ms
)

// The values of LiteOffsetPolicy.
const (
	LitePolicyLast = 0 // the offset stays
	LitePolicyMin  = 1
	LitePolicyMax  = 2
)

// BrokerLiteInfo answers GET_BROKER_LITE_INFO (200074).
type BrokerLiteInfo struct {
	CQTableSize           int                 `json:"cqTableSize"` // topics with queues, and light queues
	CurrentLmqNum         int                 `json:"currentLmqNum"`
	EventMapSize          int                 `json:"eventMapSize"` // clients
	GroupMeta             map[string][]string `json:"groupMeta"`    // groups by parent
	LiteSubscriptionCount int                 `json:"liteSubscriptionCount"`
	MaxLmqNum             int                 `json:"maxLmqNum"`
	OffsetTableSize       int                 `json:"offsetTableSize"` // topics of groups
	OrderInfoCount        int                 `json:"orderInfoCount"`  // batches that are not acknowledged
	StoreType             string              `json:"storeType"`
	TopicMeta             map[string]int64    `json:"topicMeta"` // minutes until expiry, by parent
}

// ParentTopicInfo answers GET_PARENT_TOPIC_INFO (200075).
type ParentTopicInfo struct {
	Groups         []string `json:"groups"`
	LiteTopicCount int      `json:"liteTopicCount"`
	LmqNum         int      `json:"lmqNum"` // of the whole broker
	Topic          string   `json:"topic"`
	TTL            int64    `json:"ttl"` // minutes
}

// LiteTopicInfo answers GET_LITE_TOPIC_INFO (200076).
type LiteTopicInfo struct {
	LiteTopic        string           `json:"liteTopic"`
	ParentTopic      string           `json:"parentTopic"`
	ShardingToBroker bool             `json:"shardingToBroker"`
	Subscriber       []LiteSubscriber `json:"subscriber"`
	TopicOffset      LiteTopicOffset  `json:"topicOffset"`
}

// LiteSubscriber is a client that subscribes to a lite topic. The ClientID of a wildcard group is "*".
type LiteSubscriber struct {
	ClientID string `json:"clientId"`
	Group    string `json:"group"`
}

// LiteTopicOffset is the extent of a lite topic.
type LiteTopicOffset struct {
	LastUpdateTimestamp int64 `json:"lastUpdateTimestamp"`
	MaxOffset           int64 `json:"maxOffset"`
	MinOffset           int64 `json:"minOffset"`
}

// LiteClientInfo answers GET_LITE_CLIENT_INFO (200077).
type LiteClientInfo struct {
	ClientID        string   `json:"clientId"`
	Group           string   `json:"group"`
	LastAccessTime  int64    `json:"lastAccessTime"`
	LastConsumeTime int64    `json:"lastConsumeTime"` // always 0
	LiteTopicCount  int      `json:"liteTopicCount"`  // -1 for an unknown client
	LiteTopicSet    []string `json:"liteTopicSet"`
	ParentTopic     string   `json:"parentTopic"`
}

// LiteGroupInfo answers GET_LITE_GROUP_INFO (200078). It has either the lists or one lite topic.
type LiteGroupInfo struct {
	EarliestUnconsumedTimestamp int64              `json:"earliestUnconsumedTimestamp"` // -1 without lag
	Group                       string             `json:"group"`
	LagCountTopK                []LiteLag          `json:"lagCountTopK"`
	LagTimestampTopK            []LiteLag          `json:"lagTimestampTopK"`
	LiteTopic                   string             `json:"liteTopic,omitempty"`
	LiteTopicOffsetWrapper      *LiteOffsetWrapper `json:"liteTopicOffsetWrapper,omitempty"`
	ParentTopic                 string             `json:"parentTopic"`
	TotalLagCount               int64              `json:"totalLagCount"`
}

// LiteLag is how far a group is behind in a lite topic.
type LiteLag struct {
	EarliestUnconsumedTimestamp int64  `json:"earliestUnconsumedTimestamp"`
	LagCount                    int64  `json:"lagCount"`
	LiteTopic                   string `json:"liteTopic"`
}

// LiteOffsetWrapper is a group's position in a lite topic.
type LiteOffsetWrapper struct {
	BrokerOffset   int64 `json:"brokerOffset"`
	ConsumerOffset int64 `json:"consumerOffset"`
	LastTimestamp  int64 `json:"lastTimestamp"` // of the last consumed message
	PullOffset     int64 `json:"pullOffset"`
}

// LiteTopicList answers ListLiteTopics.
type LiteTopicList struct {
	Total int            `json:"total"` // lite topics of the parent on this broker
	Rows  []LiteTopicRow `json:"rows"`
	Next  string         `json:"next,omitempty"` // the After of the next page; empty on the last
}

// LiteTopicRow is one lite topic. Its last three members are those of the request's group.
type LiteTopicRow struct {
	LiteTopic string `json:"liteTopic"`
	LiteTopicOffset
	ConsumerOffset              int64 `json:"consumerOffset"` // -1 without one
	LagCount                    int64 `json:"lagCount"`
	EarliestUnconsumedTimestamp int64 `json:"earliestUnconsumedTimestamp,omitempty"` // only with ByLag
}
