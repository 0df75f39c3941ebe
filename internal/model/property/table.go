package property

const (
	asksToWait = Steers | Defers | Identifies

	// anew are the copies that begin a new delivery.
	anew = Resend | HandOver | Import
	// afterWait are the copies that forget where the message has waited. The copies for consumers are not among them,
	// because RocketMQ's consumers read REAL_TOPIC and the timer's properties.
	afterWait = anew | Timer | MoveRetry | Transfer
	// retimed are the copies that forget the due time.
	retimed = afterWait | Reschedule | ToRocketMQ
	// afterRequest are the copies that forget a request for a keyed timer. A commit for a deleted topic is parked with its request,
	// and an import of the redriven message would otherwise start that timer.
	afterRequest = Named | Redrive
	// unmarked are the copies that keep none of a scheduler's marks.
	unmarked = anew | Retry
	// nextRecord are the copies that forget the marks which describe one record of this store.
	nextRecord = unmarked | Due | PopRetry | Transfer | ToRocketMQ
	// everyCopy has all occasions.
	everyCopy Copy = 1<<len(copyNames) - 1
)

// SkippedBy names, on a dead letter, the operator who has skipped the message.
const SkippedBy = "WMQ_SKIPPED_BY"

// Table has the rows in the order of docs/reference/properties.md. Nothing may change it.
//
// To add a property:
//
//  1. Add its row above any "*" row that matches the name. The row decides what retries, resends, handovers, imports, misspelling
//     warnings and the dedup.retries digest do with it. Most producer properties are Steers | Identifies, and every copy keeps
//     them. Copy messages with copies.Properties or copies.Into, which apply the table.
//  2. To reject or rewrite a send, pass an appender.Hook to appender.New in broker/assemble.go, as expiry.Check does. It runs only
//     for a property that Steers, and must return immediately if the record is Ordinary or OnlyTimer.
//  3. To hide a stored message from a group, set a decide.Source as decides in a row of the broker's services, before
//     assembleExpiry. The source must return nil for subscription.ToolsGroup, so that tail still shows the message, and wherever no
//     message can have the property, because a decider disables the pull's fast path. Package lag ignores deciders, so it needs the
//     rule too.
//  4. Add the property to internal/testing/explorer, or explain its omission in notDrawn there. Run "make docs".
var Table = []Row{
	{"WMQ_TIMER_KEY", Client, asksToWait, afterRequest, "[replaces](../build/recurring.md) the pending message with this key"},
	{"WMQ_TIMER_CANCEL", Client, asksToWait, afterRequest, "cancels the pending message with the timer key without replacing it"},
	{"WMQ_TIMER_KEEP", Client, asksToWait, afterRequest, "keeps the schedule of a recurring message if its rule is unchanged"},
	{"WMQ_REPEAT", Client, asksToWait, afterRequest, "the interval or cron expression of a [recurring message](../build/recurring.md)"},
	{"WMQ_REPEAT_UNTIL", Client, asksToWait, afterRequest, "no run is due after this time"},
	{"WMQ_REPEAT_TIMES", Client, asksToWait, afterRequest, "the number of runs"},
	{"WMQ_REPEAT_MISSED", Client, asksToWait, afterRequest, "how missed runs are handled"},
	{"WMQ_DEDUP_KEY", Client, 0, 0, "the [deduplication](../build/duplicates.md) key, scoped to the topic"},
	{"WMQ_LANE", Client, Steers | Identifies, 0, "the message's [lane](../build/lanes.md)"},
	// Admission replaces it, but a parked commit still has it. After a redrive, an import or a forward would be rejected for it.
	{"WMQ_SPREAD", Client, asksToWait, Redrive, "the [jitter](../build/pace.md#spread-a-peak) window for due times"},
	{"WMQ_TTL", Client, Steers | Identifies, 0, "the [time to live](../build/expiry.md)"},

	{"WMQ_TIMER_NAME", Broker, 0, Named, "the timer key of a stored message"},
	{"WMQ_TIMER_RUN", Broker, 0, Named, "the run number of a recurring message"},
	{"WMQ_TIMER_PAUSED", Broker, 0, Named, "the timer is paused"},
	{"WMQ_DEDUP_NAME", Broker, 0, 0, "the dedup key of a stored message"},
	{"WMQ_SPREAD_BY", Broker, 0, Import, "the jitter added to the due time"},
	{"WMQ_TTL_FROM", Broker, Steers, Resend | Redrive | Import, "when the time to live started"},
	{"WMQ_TTL_EXPIRED", Broker, Steers, Resend | Redrive | Import, "when a dead letter's message expired"},
	{"WMQ_SKIPPED_BY", Broker, 0, anew | Retry | PopRetry, "who skipped the message with `wheelmq groups skip`"},
	{"WMQ_READ_FROM", Broker, 0, anew | Retry | PopRetry, "the light queue to which a dead letter returns"},
	{"WMQ_UNVERIFIED", Broker, 0, 0, "marks a retry written by a client without publish permission"},
	{"WMQ_BODY_COMPRESSION", Broker, 0, 0, "the format of a body that reaches a gRPC client compressed"},
	{"WMQ_TIMER_*", Client, asksToWait, afterRequest, "other names with this prefix are rejected"},
	{"WMQ_REPEAT*", Client, asksToWait, afterRequest, "other names with this prefix are rejected"},

	{"TAGS", Client, Identifies, 0, "the tag for [filters](../build/filters.md)"},
	{"KEYS", Client, Identifies, 0, "the keys for message queries"},
	{"__SHARDINGKEY", Client, Identifies, 0, "the message group"},
	{"_SYS_MSG_PRIORITY_", Client, Identifies, 0, "the priority"},
	{"REPLY_TO_CLIENT", Client, Identifies, 0, "the client that waits for a reply"},
	{"CORRELATION_ID", Client, Identifies, 0, "ties a reply to its request"},
	{"__LITE_TOPIC", Client, Steers | Identifies, 0, "the [lite topic](../build/lite.md)"},
	{"INNER_MULTI_DISPATCH", Client, Steers | Identifies, HandOver | ImportElsewhere, "the light queues to dispatch the message to"},
	{"INNER_MULTI_QUEUE_OFFSET", Broker, Steers, HandOver | Import, "the offset in each light queue"},
	{"CLUSTER", Broker, Identifies, Import, "the broker's cluster"},
	{"MSG_REGION", Broker, 0, Import, "the broker's region"},
	{"TRACE_ON", Broker, 0, Import, "whether clients send traces"},
	{"__CRC32#", Broker, 0, everyCopy, "the [checksum](../runbooks/damage.md) of the stored record"},

	{"DELAY", Client, asksToWait, anew | Level | Retry | MoveRetry, "the delay level"},
	{"TIMER_DELAY_SEC", Client, asksToWait, retimed | Level | Retry, "a [delay](../build/delays.md) in seconds"},
	{"TIMER_DELAY_MS", Client, asksToWait, retimed | Level | Retry, "a delay in ms"},
	{"TIMER_DELIVER_MS", Client, asksToWait, retimed | Level | Retry, "the due time in Unix ms"},
	{"__STARTDELIVERTIME", Client, asksToWait, Resend | Import, "another name for the due time"},
	{"TIMER_DEL_UNIQKEY", Client, asksToWait, ToRocketMQ | Import, "cancels the pending message with this ID"},
	{"TIMER_OUT_MS", Broker, 0, retimed, "the due time, rounded down"},
	{"TIMER_ROLL_TIMES", Broker, 0, retimed, "state of RocketMQ's timer"},
	{"TIMER_ROLL_LABEL", Broker, 0, retimed, "state of RocketMQ's timer"},
	{"TIMER_ENQUEUE_MS", Broker, 0, afterWait | ToRocketMQ, "state of RocketMQ's timer"},
	{"TIMER_DEQUEUE_MS", Broker, 0, afterWait | ToRocketMQ, "state of RocketMQ's timer"},
	{"REAL_TOPIC", Broker, 0, afterWait | Level | Half | Commit, "the target topic of a pending message"},
	{"REAL_QID", Broker, 0, afterWait | Level | Half | Commit, "the target queue of a pending message"},

	{"TRAN_MSG", Client, Steers | Defers, anew, "begins a [transaction](../build/transactions.md)"},
	{"PGROUP", Client, 0, Import, "the producer group that answers checks"},
	{"CHECK_IMMUNITY_TIME_IN_SECONDS", Client, 0, Import, "the time before the first check"},
	{"__transactionId__", Broker, 0, Half | Import, "the transaction's ID"},
	{"TRANSACTION_CHECK_TIMES", Broker, Steers, Half | Import, "the number of checks"},
	{"TRAN_PREPARED_QUEUE_OFFSET", Broker, 0, Half | Import, "the first record of a half message that RocketMQ has renewed"},

	{"RECONSUME_TIME", Client, 0, Resend | Import, "the retry count set by the client"},
	{"MAX_RECONSUME_TIMES", Client, 0, Resend | Import, "the retry limit set by the client"},
	{"RETRY_TOPIC", Broker, 0, anew | Retry | PopRetry | MoveRetry, "the original topic of a retry or dead letter"},
	{"ORIGIN_MESSAGE_ID", Broker, Identifies, Import, "the original message ID of a retry"},
	{"ORIGIN_GROUP", Broker, 0, anew | PopRetry | MoveRetry, "the group whose pop is retried"},
	{"1ST_POP_TIME", Broker, Steers, Resend | Import, "the time of the first pop"},
	{"POP_CK", Broker, 0, anew, "the receipt handle of a popped message"},

	{"PARK_TOPIC", Broker, 0, Redrive | Import, "the topic that rejected a [parked message](../build/delays.md#parked-messages)"},
	{"PARK_QID", Broker, 0, Redrive | Import, "the queue of a parked message"},
	{"PARK_REASON", Broker, 0, Redrive | Import, "why the message is parked"},
	{"PARK_SERVICE", Broker, 0, Redrive | Import, "the service that parked the message"},
	{"PARK_CARRIED", Broker, 0, Redrive | Import | TransferLetter, "the parked record that this one replaces"},

	{"__WMQ_DUE", Scheduler, Steers, nextRecord | retimed | Level, "the due time and its clock"},
	{"__WMQ_WALL", Scheduler, Steers, nextRecord | Level, "how far the wall clock was stepped"},
	{"__WMQ_SUP", Scheduler, Steers, nextRecord | Reschedule, "the pending record that this one removes"},
	{"__WMQ_FIRST", Scheduler, Steers, unmarked | Due | PopRetry | ToRocketMQ | Level, "the original due time of a rescheduled message"},
	// Recovery would take a second copy with the same source or job for a second delivery.
	{"__WMQ_SRC", Scheduler, Steers, nextRecord | MoveRetry | TransferLetter, "the source of a delivered copy"},
	{"__WMQ_JOB", Scheduler, Steers, nextRecord | MoveRetry | TransferLetter | Reschedule | Redrive, "the job that wrote the record"},
	{"__WMQ_BY", Scheduler, Steers, nextRecord | MoveRetry | TransferLetter | Reschedule | Redrive, "who cancelled or moved a pending message"},
	{"__WMQ_PLAN", Scheduler, Steers, unmarked | Named | Due | ToRocketMQ, "the schedule of a keyed timer"},
	{"__WMQ_DEDUP", Scheduler, Steers | Identifies, unmarked, "marks a record that claimed a deduplication key"},
	{"__WMQ_*", Scheduler, Steers, unmarked, "the other [marks on records](../internals/formats.md)"},
}
