package remoting

// DataVersion identifies a state of a table. Versions are compared for equality.
type DataVersion struct {
	Counter      int64 `json:"counter"`
	StateVersion int64 `json:"stateVersion"`
	Timestamp    int64 `json:"timestamp"` // ms
}

// SubscriptionData is one topic's subscription of a consumer group.
type SubscriptionData struct {
	ClassFilterMode bool     `json:"classFilterMode"`
	CodeSet         []any    `json:"codeSet"` // Java sends integers, the Go client strings
	ExpressionType  string   `json:"expressionType"`
	SubString       string   `json:"subString"`
	SubVersion      int64    `json:"subVersion"`
	TagsSet         []string `json:"tagsSet"`
	Topic           string   `json:"topic"`
}

// ProducerData is a producer's entry of a heartbeat.
type ProducerData struct {
	GroupName string `json:"groupName"`
}

// ConsumerData is a consumer's entry of a heartbeat.
type ConsumerData struct {
	GroupName           string             `json:"groupName"`
	ConsumeType         string             `json:"consumeType" enum:"CONSUME_ACTIVELY,CONSUME_PASSIVELY,CONSUME_POP"`
	MessageModel        string             `json:"messageModel" enum:"BROADCASTING,CLUSTERING,LITE_SELECTIVE"`
	ConsumeFromWhere    string             `json:"consumeFromWhere" enum:"CONSUME_FROM_LAST_OFFSET,CONSUME_FROM_LAST_OFFSET_AND_FROM_MIN_WHEN_BOOT_FIRST,CONSUME_FROM_MIN_OFFSET,CONSUME_FROM_MAX_OFFSET,CONSUME_FROM_FIRST_OFFSET,CONSUME_FROM_TIMESTAMP"`
	SubscriptionDataSet []SubscriptionData `json:"subscriptionDataSet"`
	UnitMode            bool               `json:"unitMode"`
}

// HeartbeatData is the body of HEART_BEAT (34).
type HeartbeatData struct {
	ClientID             string         `json:"clientID"`
	ProducerDataSet      []ProducerData `json:"producerDataSet"`
	ConsumerDataSet      []ConsumerData `json:"consumerDataSet"`
	HeartbeatFingerprint int32          `json:"heartbeatFingerprint"`
	WithoutSub           bool           `json:"withoutSub"`
}

// QueueData is one broker's share of a topic's route.
type QueueData struct {
	BrokerName     string `json:"brokerName"`
	Perm           int32  `json:"perm"`
	ReadQueueNums  int32  `json:"readQueueNums"`
	TopicSysFlag   int32  `json:"topicSysFlag"`
	WriteQueueNums int32  `json:"writeQueueNums"`
}

// BrokerData is one broker name of a route or cluster; addresses by broker id.
type BrokerData struct {
	BrokerAddrs        map[int64]string `json:"brokerAddrs"`
	BrokerName         string           `json:"brokerName"`
	Cluster            string           `json:"cluster"`
	EnableActingMaster bool             `json:"enableActingMaster"`
	ZoneName           string           `json:"zoneName,omitempty"`
}

// TopicRouteData is the body of GET_ROUTEINFO_BY_TOPIC (105).
type TopicRouteData struct {
	BrokerDatas       []BrokerData        `json:"brokerDatas"`
	FilterServerTable map[string][]string `json:"filterServerTable"`
	OrderTopicConf    string              `json:"orderTopicConf,omitempty"`
	QueueDatas        []QueueData         `json:"queueDatas"`
	// Mappings is set for static topics, by broker name.
	Mappings map[string]*TopicQueueMappingInfo `json:"topicQueueMappingByBroker,omitempty"`
	// Outages is set only on request. It has all that began in the last WatchedMs, since the name server started.
	Outages   []Outage `json:"outages,omitempty"`
	WatchedMs int64    `json:"watchedMs,omitempty"`
	// Forgotten comes with Outages. It names the groups that an operator has declared gone for good.
	Forgotten []string `json:"forgotten,omitempty"`
}

// Outage is a broker group that had writable queues of a topic until it lost its master, AgeMs ago.
type Outage struct {
	BrokerName     string `json:"brokerName"`
	WriteQueueNums int32  `json:"writeQueueNums"`
	AgeMs          int64  `json:"ageMs"`
}

// ClusterInfo is the body of GET_BROKER_CLUSTER_INFO (106).
type ClusterInfo struct {
	BrokerAddrTable  map[string]BrokerData `json:"brokerAddrTable"`
	ClusterAddrTable map[string][]string   `json:"clusterAddrTable"`
}

// TopicList is the body of the requests for topic names.
type TopicList struct {
	BrokerAddr string   `json:"brokerAddr,omitempty"`
	TopicList  []string `json:"topicList"`
}

// KVTable is a body of key-value pairs.
type KVTable struct {
	Table map[string]string `json:"table"`
}

// TopicConfig is a topic's configuration as bodies and topics.json carry it.
type TopicConfig struct {
	Attributes      map[string]string `json:"attributes"`
	Order           bool              `json:"order"`
	Perm            int32             `json:"perm"`
	ReadQueueNums   int32             `json:"readQueueNums"`
	TopicFilterType string            `json:"topicFilterType" enum:"SINGLE_TAG,MULTI_TAG"`
	TopicName       string            `json:"topicName"`
	TopicSysFlag    int32             `json:"topicSysFlag"`
	WriteQueueNums  int32             `json:"writeQueueNums"`
}

// Bits of TopicConfig.TopicSysFlag.
const (
	TopicFlagUnit    int32 = 1 << 0 // created by a producer in unit mode
	TopicFlagUnitSub int32 = 1 << 1 // the retry topic of a group in unit mode
)

// TopicConfigWrapper is a broker's topic table: the body of GET_ALL_TOPIC_CONFIG (21) and a
// part of RegisterBrokerBody.
type TopicConfigWrapper struct {
	DataVersion                DataVersion                         `json:"dataVersion"`
	MappingDataVersion         DataVersion                         `json:"mappingDataVersion"`
	TopicConfigTable           map[string]TopicConfig              `json:"topicConfigTable"`
	TopicQueueMappingDetailMap map[string]*TopicQueueMappingDetail `json:"topicQueueMappingDetailMap"`
	TopicQueueMappingInfoMap   map[string]*TopicQueueMappingInfo   `json:"topicQueueMappingInfoMap"`
}

// RegisterBrokerBody is the body of REGISTER_BROKER (103).
type RegisterBrokerBody struct {
	FilterServerList            []string           `json:"filterServerList"`
	TopicConfigSerializeWrapper TopicConfigWrapper `json:"topicConfigSerializeWrapper"`
}

// MessageQueue names a queue.
type MessageQueue struct {
	BrokerName string `json:"brokerName"`
	QueueID    int32  `json:"queueId"`
	Topic      string `json:"topic"`
}

// LockBatchBody is the body of LOCK_BATCH_MQ (41) and UNLOCK_BATCH_MQ (42).
type LockBatchBody struct {
	ConsumerGroup  string         `json:"consumerGroup"`
	ClientID       string         `json:"clientId"`
	MQSet          []MessageQueue `json:"mqSet"`
	OnlyThisBroker bool           `json:"onlyThisBroker"`
}

// LockBatchResponseBody answers LOCK_BATCH_MQ.
type LockBatchResponseBody struct {
	LockOKMQSet []MessageQueue `json:"lockOKMQSet"`
}

// Connection is one client of a group.
type Connection struct {
	ClientAddr string `json:"clientAddr"`
	ClientID   string `json:"clientId"`
	Language   string `json:"language"`
	Version    int32  `json:"version"`
	// Duplicate says that another process of the consumer group has the same client ID. RocketMQ lacks it.
	Duplicate bool `json:"wheelmqDuplicate,omitempty"`
	// Own is what this member has announced. It is set only if the members of the consumer group differ. RocketMQ lacks it.
	Own *ConsumerData `json:"wheelmqOwn,omitempty"`
}

// ConsumerConnection is the body of GET_CONSUMER_CONNECTION_LIST (203).
type ConsumerConnection struct {
	ConnectionSet     []Connection                `json:"connectionSet"`
	ConsumeFromWhere  string                      `json:"consumeFromWhere"`
	ConsumeType       string                      `json:"consumeType"`
	MessageModel      string                      `json:"messageModel"`
	SubscriptionTable map[string]SubscriptionData `json:"subscriptionTable"`
}

// FieldFormer asks GET_CONSUMER_CONNECTION_LIST for FormerMembers instead. RocketMQ ignores it.
const FieldFormer = "wheelmqFormer"

// FormerMembers lists the members that have recently left a consumer group, the latest first.
type FormerMembers struct {
	Members []FormerMember `json:"wheelmqFormer"`
}

// A FormerMember is one stay of a client in a consumer group. Its times are in Unix milliseconds.
type FormerMember struct {
	ClientID string `json:"clientId"`
	Addr     string `json:"addr"`
	JoinedMs int64  `json:"joinedMs"`
	LeftMs   int64  `json:"leftMs"`
}

// ProducerConnection is the body of GET_PRODUCER_CONNECTION_LIST (204).
type ProducerConnection struct {
	ConnectionSet []Connection `json:"connectionSet"`
}

// ConsumerListBody is the body of GET_CONSUMER_LIST_BY_GROUP (38).
type ConsumerListBody struct {
	ConsumerIDList []string `json:"consumerIdList"`
}

// TopicOffset is a queue's row of GET_TOPIC_STATS_INFO (202).
type TopicOffset struct {
	LastUpdateTimestamp int64 `json:"lastUpdateTimestamp"` // ms
	MaxOffset           int64 `json:"maxOffset"`
	MinOffset           int64 `json:"minOffset"`
}

// OffsetWrapper is a queue's row of GET_CONSUME_STATS (208).
type OffsetWrapper struct {
	BrokerOffset   int64 `json:"brokerOffset"`
	ConsumerOffset int64 `json:"consumerOffset"`
	LastTimestamp  int64 `json:"lastTimestamp"` // ms
	PullOffset     int64 `json:"pullOffset"`
	// PopInFlight counts popped, unacknowledged messages, and PopInOrder those among them past ConsumerOffset.
	// RocketMQ has neither.
	PopInFlight int64 `json:"popInFlight,omitempty"`
	PopInOrder  int64 `json:"popInOrder,omitempty"`
	// Lag and InFlight are the broker's own counts. RocketMQ leaves it to its tools to subtract offsets.
	Lag      *int64 `json:"lag,omitempty"`
	InFlight int64  `json:"inFlight,omitempty"`
	// Expired counts the messages past ConsumerOffset whose time to live is over. They are no part of Lag.
	Expired int64 `json:"expired,omitempty"`
	// Owner is the ID of the member that pulls the queue. Shared says that the members pop it, or that each reads all of it.
	Owner  string `json:"owner,omitempty"`
	Shared bool   `json:"shared,omitempty"`
}
