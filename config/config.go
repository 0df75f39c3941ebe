package config

// Config holds the settings of one instance. Times are milliseconds and sizes bytes. Tags declare each key:
//
//   - key, default, doc: its name in broker.conf, its default and its description.
//   - min (0 if absent), max, oneof: the valid values.
//   - live: updateBrokerConfig may change it, with effect at once ("true") or at the next start ("restart").
//   - group: the brokers of a group should agree on it, and a change at run time reaches them all.
//   - local, secret: it is never set over the network; a secret value is never shown.
//
// The broker reads a live key through Broker.Config, or passes it to a setter; see follow in broker/live.go.
type Config struct {
	BrokerName         string `key:"brokerName" default:"broker-a" doc:"name of the broker, part of every queue's name"`
	BrokerClusterName  string `key:"brokerClusterName" default:"DefaultCluster" doc:"cluster the broker belongs to"`
	BrokerID           int64  `key:"brokerId" default:"0" min:"-1" doc:"0 for a master, above 0 for a slave"`
	BrokerRole         string `key:"brokerRole" default:"ASYNC_MASTER" oneof:"ASYNC_MASTER,SYNC_MASTER,SLAVE" doc:"ASYNC_MASTER, SYNC_MASTER (waits for slaves; see syncReplication) or SLAVE"`
	SlaveReadEnable    bool   `key:"slaveReadEnable" live:"true" default:"false" doc:"allow pulls from slaves; the master redirects lagging consumers to a slave"`
	BrokerIP1          string `key:"brokerIP1" default:"" doc:"advertised IP address or host name; if unset, the address at which each client reached the server"`
	Advertise          string `key:"advertise" default:"" doc:"advertised address when ports are mapped: host:port, or network=host:port for clients in that network; separate entries with semicolons"`
	PublishedAddress   string `key:"publishedAddress" default:"" doc:"host:port at which the port of the broker's container is published, which name servers give only to clients outside their container and its networks; an advertise with another value overrides it"`
	BindAddress        string `key:"bindAddress" local:"true" default:"0.0.0.0" doc:"address the ports are bound to"`
	ListenPort         int    `key:"listenPort" default:"10911" max:"65535" doc:"broker port; 0 picks a free port; the VIP channel uses this port minus 2"`
	NamesrvListenPort  int    `key:"namesrvListenPort" default:"9876" max:"65535" doc:"port of the name server; 0 means none for wheelmq serve and a free port elsewhere"`
	HTTPPort           int    `key:"httpPort" default:"9878" max:"65535" doc:"port of the console, /health and /metrics, 0 for a free one"`
	MetricsIdleSeconds int64  `key:"metricsIdleSeconds" default:"0" max:"31536000" doc:"omit a topic or group with no waiting messages from /metrics after this many seconds without a change; 0 never omits any"`
	NamesrvAddr        string `key:"namesrvAddr" live:"true" default:"" doc:"external name servers to also register with, as host:port;host:port"`
	StorePathRootDir   string `key:"storePathRootDir" local:"true" default:"./wheelmq-data" doc:"store directory"`
	StorePathCommitLog string `key:"storePathCommitLog" local:"true" default:"" doc:"commit log directory, which may be on another disk; if unset, commitlog in storePathRootDir"`
	Profile            string `key:"profile" group:"true" default:"" oneof:"5.5.0," doc:"5.5.0 disables the optional differences from RocketMQ"`

	AutoCreateTopicEnable       bool   `key:"autoCreateTopicEnable" live:"true" group:"true" default:"true" doc:"automatically create a topic on the first send to it"`
	AutoCreateTopicOnLookup     bool   `key:"autoCreateTopicOnLookup" default:"false" doc:"for tests: a client's route lookup creates an unknown topic, so a consumer can start before the first send; not with authentication or ACLs"`
	AutoCreateSubscriptionGroup bool   `key:"autoCreateSubscriptionGroup" live:"true" group:"true" default:"true" doc:"automatically create unknown consumer groups"`
	DefaultTopicQueueNums       int64  `key:"defaultTopicQueueNums" live:"true" group:"true" default:"8" min:"1" max:"65535" doc:"maximum number of queues of an auto-created topic"`
	BrokerPermission            int64  `key:"brokerPermission" live:"true" group:"true" default:"6" max:"7" doc:"broker permission bits: 4 for read, 2 for write, 6 for both"`
	ClusterTopicEnable          bool   `key:"clusterTopicEnable" live:"restart" group:"true" default:"true" doc:"enable the topic named after the cluster"`
	BrokerTopicEnable           bool   `key:"brokerTopicEnable" live:"restart" group:"true" default:"true" doc:"enable the topic named after the broker"`
	TraceTopicEnable            bool   `key:"traceTopicEnable" live:"restart" group:"true" default:"false" doc:"create the trace topic at start"`
	TraceOn                     bool   `key:"traceOn" live:"true" group:"true" default:"true" doc:"tell clients to send message traces"`
	MsgTraceTopicName           string `key:"msgTraceTopicName" live:"restart" group:"true" default:"RMQ_SYS_TRACE_TOPIC" doc:"topic that traceTopicEnable creates"`
	RegionID                    string `key:"regionId" live:"restart" default:"DefaultRegion" doc:"region ID for the MSG_REGION property of stored messages"`

	MemoryLimit                int64  `key:"memoryLimit" default:"0" size:"true" doc:"server memory limit, in bytes or as a binary size such as 512m or 2Gi (at least 128m); one fifth is for requests and responses; it cannot exceed the cgroup, process or machine limit, which 0 selects"`
	MaxMessageSize             int64  `key:"maxMessageSize" live:"true" group:"true" default:"4194304" min:"10" max:"1073741824" doc:"maximum message body size, in bytes"`
	FlushDiskType              string `key:"flushDiskType" group:"true" default:"ASYNC_FLUSH" oneof:"ASYNC_FLUSH,SYNC_FLUSH" doc:"SYNC_FLUSH acknowledges a send after fsync; ASYNC_FLUSH flushes in the background"`
	FlushIntervalCommitLog     int64  `key:"flushIntervalCommitLog" live:"true" default:"500" min:"1" doc:"interval between commit log flushes while there are writes, in ms"`
	MappedFileSizeCommitLog    int64  `key:"mappedFileSizeCommitLog" default:"67108864" min:"1" doc:"commit log file size, in bytes; ignored for an existing store"`
	MappedFileSizeConsumeQueue int64  `key:"mappedFileSizeConsumeQueue" default:"600000" min:"1" doc:"consume queue file size, in bytes; ignored for an existing store"`

	MessageIndexEnable             bool   `key:"messageIndexEnable" live:"restart" group:"true" default:"true" doc:"index messages for queries by key; if false, new messages are not indexed"`
	MaxHashSlotNum                 int64  `key:"maxHashSlotNum" default:"500000" min:"1" max:"100000000" doc:"hash slots per index file; ignored for an existing store"`
	MaxIndexNum                    int64  `key:"maxIndexNum" default:"2000000" min:"2" max:"80000000" doc:"keys per index file; ignored for an existing store"`
	MaxMsgsNumBatch                int64  `key:"maxMsgsNumBatch" live:"true" group:"true" default:"64" min:"1" max:"100000" doc:"maximum results of a query by key"`
	DefaultQueryMaxNum             int64  `key:"defaultQueryMaxNum" live:"true" group:"true" default:"32" min:"1" max:"100000" doc:"maximum results of a query by unique key"`
	FlushCommitLogThoroughInterval int64  `key:"flushCommitLogThoroughInterval" live:"true" default:"10000" min:"1" doc:"interval between checkpoints, which flush the consume queues and the index to disk, in ms"`
	EnabledAppendPropCRC           bool   `key:"enabledAppendPropCRC" default:"false" doc:"store a checksum of each new record's header, body and properties"`
	ForceVerifyPropCRC             bool   `key:"forceVerifyPropCRC" default:"false" doc:"do not deliver records that fail checksum verification; records without a checksum remain valid"`
	ScrubBytesPerSecond            int64  `key:"scrubBytesPerSecond" live:"true" default:"16777216" min:"0" doc:"read rate of the daily corruption scan, in bytes per second; 0 scans only on request, at the default rate"`
	HistoryMaxSeries               int64  `key:"historyMaxSeries" default:"4000" min:"0" max:"100000" doc:"maximum series (one per topic or group, plus one for the broker) in the console's one-week metrics history; each uses up to 24 kB of disk; 0 disables the history"`
	SyncFlushTimeout               int64  `key:"syncFlushTimeout" live:"true" default:"5000" min:"1" doc:"time that a SYNC_FLUSH send waits before returning FLUSH_DISK_TIMEOUT, in ms"`
	FileReservedTime               int64  `key:"fileReservedTime" live:"true" group:"true" default:"72" min:"1" max:"876000" doc:"message retention time, in hours"`
	DeleteWhen                     string `key:"deleteWhen" live:"true" group:"true" default:"04" doc:"hours of the day at which expired files are deleted, such as 04 or 04;16"`
	DiskMaxUsedSpaceRatio          int64  `key:"diskMaxUsedSpaceRatio" live:"true" group:"true" default:"75" min:"1" max:"100" doc:"disk usage percentage above which expired files are deleted regardless of deleteWhen"`
	DiskSpaceCleanForciblyRatio    int64  `key:"diskSpaceCleanForciblyRatio" live:"true" group:"true" default:"85" min:"1" max:"100" doc:"disk usage percentage above which the oldest files are deleted before they expire"`
	DiskSpaceWarningLevelRatio     int64  `key:"diskSpaceWarningLevelRatio" live:"true" group:"true" default:"90" min:"1" max:"100" doc:"disk usage percentage above which sends are rejected"`
	CleanFileForciblyEnable        bool   `key:"cleanFileForciblyEnable" live:"true" group:"true" default:"true" doc:"allow deleting unexpired files when the disk is nearly full"`
	CleanResourceInterval          int64  `key:"cleanResourceInterval" live:"true" default:"10000" min:"1" doc:"interval between retention checks, in ms"`

	LongPollingEnable                 bool  `key:"longPollingEnable" live:"true" group:"true" default:"true" doc:"enable long polling: hold a pull that finds no messages for up to its requested timeout"`
	ShortPollingTimeMills             int64 `key:"shortPollingTimeMills" live:"true" group:"true" default:"1000" min:"1" doc:"time that an empty pull is held when long polling is disabled, in ms"`
	MaxTransferBytesOnMessageInMemory int64 `key:"maxTransferBytesOnMessageInMemory" live:"true" group:"true" default:"262144" min:"1" doc:"maximum bytes per pull for messages in memory"`
	MaxTransferCountOnMessageInMemory int64 `key:"maxTransferCountOnMessageInMemory" live:"true" group:"true" default:"32" min:"1" doc:"maximum messages per pull for messages in memory"`
	MaxTransferBytesOnMessageInDisk   int64 `key:"maxTransferBytesOnMessageInDisk" live:"true" group:"true" default:"65536" min:"1" doc:"maximum bytes per pull that has to read old messages from disk"`
	MaxTransferCountOnMessageInDisk   int64 `key:"maxTransferCountOnMessageInDisk" live:"true" group:"true" default:"8" min:"1" doc:"maximum messages per pull that has to read old messages from disk"`

	EnablePropertyFilter bool `key:"enablePropertyFilter" live:"true" group:"true" default:"true" doc:"allow SQL92 filters on message properties"`

	MessageDelayLevel     string `key:"messageDelayLevel" live:"true" group:"true" default:"1s 5s 10s 30s 1m 2m 3m 4m 5m 6m 7m 8m 9m 10m 20m 30m 1h 2h" doc:"durations of the delay levels, with the unit s, m, h or d"`
	ScheduleMessageEnable bool   `key:"scheduleMessageEnable" group:"true" default:"true" doc:"enable delay levels; if false, delayed sends are rejected with code 14 and retries are held"`
	DelayOverdueThreshold int64  `key:"delayOverdueThreshold" live:"restart" group:"true" default:"2000" min:"100" doc:"how late a delayed message may be before logs, health checks and metrics report it, in ms"`
	TimerWheelEnable      bool   `key:"timerWheelEnable" group:"true" default:"true" doc:"enable timer messages; if false, new ones are rejected and pending ones are not delivered"`

	EnableLmqQuota        bool  `key:"enableLmqQuota" live:"true" group:"true" default:"false" doc:"reject sends that would create a light queue (LMQ) or lite topic beyond maxLmqConsumeQueueNum"`
	MaxLmqConsumeQueueNum int64 `key:"maxLmqConsumeQueueNum" live:"true" group:"true" default:"20000" min:"0" doc:"maximum number of light queues (LMQ) and lite topics on this broker, if enableLmqQuota is true"`

	TimerMaxDelaySec                  int64 `key:"timerMaxDelaySec" live:"true" group:"true" default:"259200" min:"1" max:"3155760000" doc:"maximum delay of a timer message, in seconds"`
	TimerPrecisionMs                  int64 `key:"timerPrecisionMs" group:"true" default:"1000" min:"1" max:"1000" doc:"granularity of TIMER_OUT_MS in tools and recall handles, in ms; delivery always has millisecond precision"`
	TimerMaxNames                     int64 `key:"timerMaxNames" group:"true" default:"1000000000" min:"0" doc:"maximum pending messages with WMQ_TIMER_KEY or WMQ_REPEAT; beyond it, new keys are rejected"`
	TimerCongestNumEachSlot           int64 `key:"timerCongestNumEachSlot" live:"true" group:"true" default:"2147483647" min:"1" doc:"soft limit on timer messages due in the same second; above it, a growing share of sends is rejected, reaching 100 % at twice the limit"`
	RecallMessageEnable               bool  `key:"recallMessageEnable" live:"true" group:"true" default:"true" doc:"allow producers to recall a timer message before it is due"`
	AllowRecallWhenBrokerNotWriteable bool  `key:"allowRecallWhenBrokerNotWriteable" live:"true" group:"true" default:"true" doc:"allow recalls while brokerPermission has no write bit"`
	StartDeliverTimeEnable            bool  `key:"startDeliverTimeEnable" live:"true" group:"true" default:"false" doc:"treat the __STARTDELIVERTIME property (Unix time in ms) like TIMER_DELIVER_MS"`

	TransactionTimeOut         int64 `key:"transactionTimeOut" live:"true" group:"true" default:"6000" min:"1" doc:"time before a transaction's first check, in ms; if unset, a sender that is connected and has reported no result gets 30 s"`
	TransactionCheckInterval   int64 `key:"transactionCheckInterval" live:"true" group:"true" default:"30000" min:"1" doc:"interval between status checks of an open transaction, in ms"`
	TransactionCheckMax        int64 `key:"transactionCheckMax" live:"true" group:"true" default:"15" max:"65535" doc:"maximum transaction checks before the half message moves to TRANS_CHECK_MAX_TIME_TOPIC"`
	TransactionOpMsgMaxSize    int64 `key:"transactionOpMsgMaxSize" live:"restart" default:"4096" min:"1" max:"16384" doc:"maximum bytes of an op record, which lists ended transactions"`
	TransactionOpBatchInterval int64 `key:"transactionOpBatchInterval" live:"restart" default:"20" doc:"batching interval for transaction op records, in ms; capped at 20"`
	RejectTransactionMessage   bool  `key:"rejectTransactionMessage" live:"true" group:"true" default:"false" doc:"reject transactional messages with code 16"`

	FlushDelayOffsetInterval                 int64 `key:"flushDelayOffsetInterval" live:"true" default:"500" min:"1" doc:"interval for persisting delay offsets, in ms; capped at 500"`
	EnableScheduleAsyncDeliver               bool  `key:"enableScheduleAsyncDeliver" live:"restart" default:"false" doc:"deliver due messages without waiting for earlier ones to be durable; matters under SYNC_FLUSH"`
	ScheduleAsyncDeliverMaxPendingLimit      int64 `key:"scheduleAsyncDeliverMaxPendingLimit" live:"restart" default:"2000" min:"1" max:"1000000" doc:"maximum asynchronous deliveries in flight per level"`
	ScheduleAsyncDeliverMaxResendNum2Blocked int64 `key:"scheduleAsyncDeliverMaxResendNum2Blocked" live:"restart" default:"3" doc:"consecutive rejected deliveries before health checks and logs report a delay level as blocked; no message is ever skipped"`

	FlushConsumerOffsetInterval int64 `key:"flushConsumerOffsetInterval" live:"true" default:"500" min:"1" doc:"delay before a committed consumer offset is persisted, in ms; capped at 500"`
	RegisterNameServerPeriod    int64 `key:"registerNameServerPeriod" live:"restart" default:"30000" min:"1" doc:"interval between registrations with external name servers, in ms"`
	ChannelExpiredTimeout       int64 `key:"channelExpiredTimeout" live:"true" group:"true" default:"120000" min:"1" doc:"time without a heartbeat before a client is considered offline, in ms"`
	StoreReplyMessageEnable     bool  `key:"storeReplyMessageEnable" live:"true" group:"true" default:"true" doc:"store reply messages (request-reply) in addition to pushing them to the requester"`
	RejectPullConsumerEnable    bool  `key:"rejectPullConsumerEnable" live:"true" group:"true" default:"false" doc:"do not register pull consumers"`
	UseServerSideResetOffset    bool  `key:"useServerSideResetOffset" live:"true" group:"true" default:"true" doc:"reset offsets on the broker; if false, push the new offsets to online clients, as before RocketMQ 5.1"`
	LitePullMessageEnable       bool  `key:"litePullMessageEnable" live:"true" group:"true" default:"true" doc:"accept LITE_PULL_MESSAGE requests, which DefaultLitePullConsumer uses"`

	DefaultMessageRequestMode string `key:"defaultMessageRequestMode" live:"true" group:"true" default:"PULL" oneof:"PULL,POP" doc:"consume mode under broker-side assignment; mqadmin setConsumeMode overrides it"`
	DefaultPopShareQueueNum   int64  `key:"defaultPopShareQueueNum" live:"true" group:"true" default:"-1" min:"-1" max:"65535" doc:"number of other group members whose queues a pop consumer also reads; -1 means all"`
	ServerLoadBalancerEnable  bool   `key:"serverLoadBalancerEnable" live:"true" group:"true" default:"true" doc:"balance queues across consumers in broker-side assignment; if false, each consumer gets all queues"`

	ClearRetryTopicWhenDeleteTopic     bool  `key:"clearRetryTopicWhenDeleteTopic" live:"true" group:"true" default:"true" doc:"deleting a topic deletes its pop retry topics"`
	EnableRetryTopicV2                 bool  `key:"enableRetryTopicV2" live:"true" group:"true" default:"false" doc:"name pop retry topics %RETRY%group+topic instead of %RETRY%group_topic; both forms are always read"`
	PopFromRetryProbability            int64 `key:"popFromRetryProbability" live:"true" group:"true" default:"20" max:"100" doc:"percent of pops that read retry topics first"`
	PopFromRetryProbabilityForPriority int64 `key:"popFromRetryProbabilityForPriority" live:"true" group:"true" default:"0" max:"100" doc:"percentage of pops that read retry topics first, for priority topics"`
	PopResponseReturnActualRetryTopic  bool  `key:"popResponseReturnActualRetryTopic" live:"true" group:"true" default:"false" doc:"return popped retries with the name of the retry topic instead of the subscribed topic"`
	UseSeparateRetryQueue              bool  `key:"useSeparateRetryQueue" live:"true" group:"true" default:"false" doc:"retry a popped message under its original queue ID, which preserves its priority"`
	PriorityOrderAsc                   bool  `key:"priorityOrderAsc" live:"true" group:"true" default:"true" doc:"in priority topics, pop from the highest queue ID first; if false, from queue 0 first"`
	InitPopOffsetByCheckMsgInMem       bool  `key:"initPopOffsetByCheckMsgInMem" live:"true" group:"true" default:"true" doc:"start a new pop group that requests the latest offset at a queue's first message if that is still in memory; if false, at the last message"`
	PopPollingSize                     int64 `key:"popPollingSize" live:"true" group:"true" default:"1024" min:"1" doc:"maximum long-polling pops per consumer group and queue; pops for any queue are counted separately"`
	EnablePopMessageThreshold          bool  `key:"enablePopMessageThreshold" live:"true" group:"true" default:"false" doc:"pause pops from a queue with more than popInflightMessageThreshold messages in flight"`
	PopInflightMessageThreshold        int64 `key:"popInflightMessageThreshold" live:"true" group:"true" default:"10000" doc:"maximum in-flight messages per consumer group and queue, if enablePopMessageThreshold is true"`
	MaxPopPollingSize                  int64 `key:"maxPopPollingSize" live:"true" group:"true" default:"100000" min:"1" doc:"maximum total number of long-polling pop and notification requests"`

	AllowUnprotected bool `key:"allowUnprotected" local:"true" default:"false" doc:"start even if a configured security setting is not enforced"`

	// Each subsystem has a file with a struct of keys, which is embedded here.
	Auth
	Transport
	NameServer
	Proxy
	Clients
	ColdReads
	SendLimits
	MetricsExport
	LiteTopics
	Replication
	Controller
	Backup

	// StartedByScript is set for a server that runs under the name of one of RocketMQ's scripts. It opens the ports that
	// RocketMQ opens, and takes brokerIP1 and listenPort at run time as its advertised address. If it is set before a file
	// is loaded, some invalid values cause a warning instead of an error.
	StartedByScript bool
	// StoreFromRocketMQ4 is set if the store was taken over from RocketMQ 4. The server determines it at the start.
	StoreFromRocketMQ4 bool
	// InheritsAnySlave is set if the store last followed a master that waits for any slave. The server determines it at the start.
	InheritsAnySlave bool

	warnings map[string]warning // by key, or by place in a file
	ignored  map[string]string  // values of the keys that this server does not support
	sources  map[string]string  // by key; absent for a default

	replacedStore string                   // see ReplacedStore
	untrimmed     map[string]untrimmedPath // see UntrimmedPath
}

// checks validate what the tags cannot express. Check runs them in order.
var checks = []func(*Config) error{
	(*Config).checkRole,
	(*Config).checkAddresses,
	(*Config).checkRelays,
	(*Config).checkNames,
	(*Config).checkColdReads,
	(*Config).checkSendLimits,
	(*Config).checkMemoryLimit,
	(*Config).checkBackup,
	(*Config).checkProtections,
}

// SyncFlush reports whether flushDiskType makes sends wait for the disk.
func (c *Config) SyncFlush() bool { return c.FlushDiskType == "SYNC_FLUSH" }
