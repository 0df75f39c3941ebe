package message

// Names of RocketMQ's system topics and prefixes.
const (
	TopicAutoCreate    = "TBW102"
	TopicAutoCreateKey = "AUTO_CREATE_TOPIC_KEY" // TopicAutoCreate for the Java client 4.3.0
	TopicSchedule      = "SCHEDULE_TOPIC_XXXX"
	TopicTimer         = "rmq_sys_wheel_timer"
	TopicBenchmark     = "BenchmarkTest"
	TopicTransHalf     = "RMQ_SYS_TRANS_HALF_TOPIC"
	TopicTransOpHalf   = "RMQ_SYS_TRANS_OP_HALF_TOPIC"
	TopicTransCheckMax = "TRANS_CHECK_MAX_TIME_TOPIC"
	TopicTrace         = "RMQ_SYS_TRACE_TOPIC"
	TopicSelfTest      = "SELF_TEST_TOPIC"
	TopicOffsetMoved   = "OFFSET_MOVED_EVENT"
	// TopicParked holds due messages that their target topic rejects permanently, until an operator acts.
	TopicParked = "rmq_sys_wheelmq_parked"
	// TopicChanges holds the changes of topics, groups, users and settings.
	TopicChanges = "rmq_sys_wheelmq_changes"
	// TopicCluster holds what a broker group knows of the others, and whether it is being drained.
	TopicCluster = "rmq_sys_wheelmq_cluster"
	// TopicLightOffsets holds the consumer offsets of light queues.
	TopicLightOffsets = "rmq_sys_wheelmq_offsets"
	// TopicDedup holds a note for each send that was dropped as a duplicate.
	TopicDedup = "rmq_sys_wheelmq_dedup"
	// TopicLanes holds the openings of lanes and the progress of their hand-overs.
	TopicLanes = "rmq_sys_wheelmq_lanes"

	PrefixRetry  = "%RETRY%"
	PrefixDLQ    = "%DLQ%"
	PrefixSystem = "rmq_sys_"
	// PrefixOwn begins the system topics that WheelMQ adds to RocketMQ's.
	PrefixOwn = PrefixSystem + "wheelmq_"
)
