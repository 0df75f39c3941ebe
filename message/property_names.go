package message

// Reserved property names of RocketMQ that this server reads or writes.
const (
	PropertyKeys                = "KEYS"
	PropertyTags                = "TAGS"
	PropertyWait                = "WAIT"
	PropertyDelay               = "DELAY"
	PropertyRetryTopic          = "RETRY_TOPIC"
	PropertyRealTopic           = "REAL_TOPIC"
	PropertyRealQueueID         = "REAL_QID"
	PropertyTransactionPrepared = "TRAN_MSG"
	PropertyProducerGroup       = "PGROUP"
	PropertyTransactionID       = "__transactionId__"
	PropertyCheckTimes          = "TRANSACTION_CHECK_TIMES"
	PropertyCheckImmunity       = "CHECK_IMMUNITY_TIME_IN_SECONDS"
	PropertyPreparedQueueOffset = "TRAN_PREPARED_QUEUE_OFFSET"
	PropertyOriginMessageID     = "ORIGIN_MESSAGE_ID"
	PropertyMsgRegion           = "MSG_REGION"
	PropertyTraceOn             = "TRACE_ON"
	PropertyUniqKey             = "UNIQ_KEY"
	PropertyCluster             = "CLUSTER"
	PropertyPopCK               = "POP_CK"
	PropertyInnerMultiDispatch  = "INNER_MULTI_DISPATCH"
	PropertyInnerMultiOffset    = "INNER_MULTI_QUEUE_OFFSET"
	PropertyTimerDelaySec       = "TIMER_DELAY_SEC"
	PropertyTimerDelayMs        = "TIMER_DELAY_MS"
	PropertyTimerDeliverMs      = "TIMER_DELIVER_MS"
	PropertyTimerDelUniqKey     = "TIMER_DEL_UNIQKEY"
	PropertyTimerOutMs          = "TIMER_OUT_MS"
	PropertyTimerEnqueueMs      = "TIMER_ENQUEUE_MS"
	PropertyTimerDequeueMs      = "TIMER_DEQUEUE_MS"
	PropertyTimerRollTimes      = "TIMER_ROLL_TIMES"
	PropertyTimerRollLabel      = "TIMER_ROLL_LABEL"
	PropertyStartDeliverTime    = "__STARTDELIVERTIME"
	PropertyShardingKey         = "__SHARDINGKEY"
	PropertyPriority            = "_SYS_MSG_PRIORITY_"
	PropertyReplyToClient       = "REPLY_TO_CLIENT"
	PropertyCorrelationID       = "CORRELATION_ID"
	PropertyPushReplyTime       = "PUSH_REPLY_TIME"
	PropertyFirstPopTime        = "1ST_POP_TIME"
	PropertyOriginGroup         = "ORIGIN_GROUP"
)

// Property names of this server's own. Clients cannot set them: the Appender strips
// them from everything that is not put by a scheduler.
const (
	// PropertyDueMs holds a pending record's Due. It keeps the due time stable if the queue is rebuilt with other
	// delay levels.
	PropertyDueMs = "__WMQ_DUE"
	// PropertyWallOffset is the wall clock minus the message clock in ms when a record was stored. Records that wait,
	// and the copies of relative delays, have it after a step of the wall clock.
	PropertyWallOffset = "__WMQ_WALL"
	// PropertySource links a delivered copy to its source: "<store epoch hex>:<CommitLog offset>:<generation>". The
	// offset is that of the message's first record. The generation counts reschedules; after one, ":<CommitLog
	// offset>" of the latest record follows.
	PropertySource = "__WMQ_SRC"
	// PropertySupersedes names, on a record of the timer queue, the pending message that it
	// removes, see Supersedes.
	PropertySupersedes = "__WMQ_SUP"
	// PropertyJob marks a record that a bulk job wrote: "<job>:<what it replaces>".
	PropertyJob = "__WMQ_JOB"
	// JobLeft starts the PropertyJob of the cancel with which a message leaves for another broker group.
	JobLeft = "to:"
	// PropertyChecks holds, on an op record, the check counts of half messages: "<queue offset>:<checks>,…".
	PropertyChecks = "__WMQ_CHK"
	// PropertyEndedBelow holds, on an op record, the CommitLog offset below which every commit has an op record.
	PropertyEndedBelow = "__WMQ_END"
)

// RetryLevelPrefix begins the DELAY of a retry. Clients read 03 as level 3 but write 3, so the broker can tell an
// inherited level from the same one that a consumer sets in a follow-up message.
const RetryLevelPrefix = "0"
