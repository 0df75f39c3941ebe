package finding

// A Kind names a cause. It is the label "kind" of wheelmq_findings.
type Kind string

// The kinds, each cause before its effects. A finding about a part of /health has the severity of that part.
// make docs copies the one-line comment of each kind to docs/reference/findings.md. "(cluster check)" marks a kind that only
// a comparison of servers or a command can find.
var (
	// An fsync failed, a port was lost, or a service is hung.
	NeedsRestart = define("needs-restart", Down, "server-down")
	// Sends are rejected because the disk is full.
	DiskFull = define("disk-full", Down, "disk-full")
	// A majority of the controllers is down or unreachable, and a broker rejects sends for that reason.
	NoMajority = define("no-majority", Down, "no-master")
	// A broker has messages, but is not a member of its broker group.
	BrokerRejected = define("broker-rejected", Degraded, "no-master")
	// A broker group has no master, or more than one (cluster check).
	NoMaster = define("no-master", Down, "no-master")
	// A broker does not respond (cluster check).
	ServerDown = define("server-down", Degraded, "server-down")
	// A slave is missing, lagging or partitioned, or two slaves have the same `brokerId`.
	Replication = define("replication", Degraded, "no-master")
	// A controller is missing or unreachable.
	Controllers = define("controllers", Degraded, "no-master")
	// Every broker group is drained or read-only (cluster check).
	NoSends = define("no-sends", Down, "sends-fail")
	// A port has recently rejected a connection for lack of memory or file descriptors.
	Connections = define("connections", Degraded, "cannot-connect")
	// Users or certificates cannot be loaded, or users differ between broker groups.
	Access = define("access", Degraded, "cannot-connect")
	// A broker cannot reach a name server, or a name server rejects route queries.
	Registration = define("registration", Degraded, "cannot-connect")
	// A record or file is corrupt.
	Damage = define("damage", Degraded, "damage")
	// Retention has deleted messages that a consumer group had not read.
	UnreadDeleted = define("unread-deleted", Degraded, "disk-full")
	// A message pins the commit log, or a full disk has forced a deletion before `reserve.time`.
	Retention = define("retention", Degraded, "disk-full")
	// Delayed messages are overdue.
	Delays = define("delays", Degraded, "message-missing")
	// Due messages were parked because their topics rejected them.
	Parked = define("parked", Degraded, "message-missing")
	// The continuous backup is lagging, rejected or incomplete.
	Backup = define("backup", Degraded, "backup-behind")
	// A broker group cannot forward keys or messages to another.
	Peers = define("peers", Degraded, "sends-fail")
	// Another component of `/health` is not up.
	Service = define("service", Degraded, "server-down")
	// A failover would change a setting, two cluster names differ only by case, or a topic spans clusters (cluster check).
	Settings = define("settings", Degraded, "no-master")

	// The disk is approaching the usage at which messages are deleted early.
	DiskFilling = define("disk-filling", Warning, "disk-full")
	// A `SYNC_MASTER` waits for no slave, so an acknowledged message has one copy.
	OneCopy = define("one-copy", Warning, "no-master")
	// A name server lacks a broker group or topic that another has (cluster check).
	NameServersDiffer = define("name-servers-differ", Warning, "cannot-connect")
	// A consumer repeatedly fails authentication or authorization.
	ConsumerRefused = define("consumer-refused", Warning, "cannot-connect")
	// Another client repeatedly fails authentication or authorization.
	ClientRefused = define("client-refused", Warning, "cannot-connect")
	// Consumers are repeatedly rejected because their group does not exist.
	GroupMissing = define("group-missing", Warning, "cannot-connect")
	// Sends to a topic are repeatedly rejected. The severity is `degraded` if an existing topic rejects all of them.
	SendsRefused = define("sends-refused", Warning, "sends-fail")
	// Clients on other hosts are given a loopback address for the broker, and do not reach it.
	LoopbackRoute = define("loopback-route", Warning, "cannot-connect")
	// Remoting clients keep asking for a topic that is missing or has no writable queue.
	NoRoute = define("no-route", Warning, "cannot-connect")
	// The broker cannot store the retry of a Go consumer.
	SendBackRejected = define("send-back-rejected", Warning, "message-missing")
	// Two processes in a consumer group have the same client ID.
	DuplicateClientID = define("duplicate-client-id", Warning, "duplicate-consumption")
	// The members of a consumer group consume in different modes.
	ModesDiffer = define("modes-differ", Warning, "client-configuration")
	// A filter does not parse, or needs SQL92 while that is disabled.
	InvalidFilter = define("invalid-filter", Warning, "client-configuration")
	// A filter has a tag such as `a,b` or `a*` that no recent message has.
	SuspiciousFilter = define("suspicious-filter", Warning, "client-configuration")
	// The members of a clustering consumer group have different topics or filters.
	SubscriptionsDiffer = define("subscriptions-differ", Warning, "client-configuration")
	// A consumer subscribes to a topic that no running broker has.
	UnknownTopic = define("unknown-topic", Warning, "client-configuration")
	// A push consumer is broadcasting, but its group does not allow that.
	BroadcastDisabled = define("broadcast-disabled", Warning, "client-configuration")
	// Members keep joining and leaving a consumer group.
	FrequentRebalances = define("frequent-rebalances", Warning, "client-configuration")
	// Several members keep pulling the same queue.
	QueuesOverlap = define("queues-overlap", Warning, "client-configuration")
	// A pull consumer receives messages but does not commit its offsets.
	NotCommitting = define("not-committing", Warning, "consumers-behind")
	// A member has held the next message of a queue for too long.
	QueueBlocked = define("queue-blocked", Warning, "consumers-behind")
	// Inconsistent subscriptions have skipped messages, which have not been replayed.
	MessagesSkipped = define("messages-skipped", Warning, "message-missing")
	// A topic has accepted a delay that is probably a mistake, such as a due time in seconds or in the wrong time zone.
	SuspiciousDelay = define("suspicious-delay", Warning, "client-configuration")
	// Messages are waiting because of a lane (cluster check).
	Lane = define("lane", Warning, "consumers-behind")
	// Unread messages are in queues beyond `readQueueNums`.
	QueuesHidden = define("queues-hidden", Warning, "message-missing")
	// Messages wait on a broker to which no member of their consumer group is connected (cluster check).
	BrokerUnread = define("broker-unread", Warning, "consumers-behind")
	// Members pull other queues of a topic, but leave one unread.
	QueueUnread = define("queue-unread", Warning, "consumers-behind")
	// A consumer group fails a large share of its messages.
	ConsumerFails = define("consumer-fails", Warning, "retry-storm")
	// A consumer group does not acknowledge its messages within their invisible time.
	Unacknowledged = define("unacknowledged", Warning, "retry-storm")
	// A filter rejects every message, and looks like a mistake or leaves the messages without a consumer.
	FilterMismatch = define("filter-mismatch", Warning, "message-missing")
	// A topic receives messages but has no consumer group. This is only a note unless consumers subscribe to a similar name.
	NoSubscriber = define("no-subscriber", Warning, "message-missing")
	// Retention will soon delete messages that a consumer group has not read.
	UnreadAtRisk = define("unread-at-risk", Warning, "disk-full")
	// A connected consumer group has a backlog, but commits and acknowledges nothing.
	StandsStill = define("stands-still", Warning, "consumers-behind")
	// Messages wait for a consumer group that has no members.
	NoConsumer = define("no-consumer", Warning, "consumers-behind")
	// A consumer group is behind, mostly in one queue that receives far more messages than the others.
	HotQueue = define("hot-queue", Warning, "hot-queue")
	// One member has nearly all of a group's lag, or a broadcasting member is not catching up.
	SlowMember = define("slow-member", Warning, "consumers-behind")
	// A group that pulls is behind, and already has a member for each queue.
	TooFewQueues = define("too-few-queues", Warning, "consumers-behind")
	// A consumer group is behind and is not catching up.
	FallsBehind = define("falls-behind", Warning, "consumers-behind")
	// A push or gRPC consumer consumes a FIFO topic concurrently.
	OrderIgnored = define("order-ignored", Warning, "client-configuration")
	// One process has very many producers, or very many consumers in one group.
	ClientLeak = define("client-leak", Warning, "client-configuration")
	// One host keeps creating and shutting down producers.
	ProducerChurn = define("producer-churn", Warning, "client-configuration")
	// A transaction has been open for minutes.
	TransactionOpen = define("transaction-open", Warning, "discarded-transactions")
	// Discarded transactions have been neither rechecked nor dismissed.
	Discarded = define("transaction-discarded", Warning, "discarded-transactions")
	// A producer has recently committed a transaction that a check had rolled back.
	Contradicted = define("transaction-contradicted", Warning, "discarded-transactions")
	// A large share of a consumer group's messages expire unread.
	MessagesExpire = define("messages-expire", Warning, "message-missing")
	// A consumer group has dead letters that have not been resent.
	DeadLetters = define("dead-letters", Warning, "consumers-behind")
	// A certificate that the server presents or trusts expires soon, or a certificate authority has expired.
	CertificateExpiring = define("certificate-expiring", Warning, "cannot-connect")
	// `backupRestore` found nothing to restore.
	BackupNotFound = define("backup-not-found", Warning, "backup-behind")
	// The backup contains users and has no encryption key.
	BackupUnencrypted = define("backup-unencrypted", Warning, "backup-behind")
	// A setting, system property or file that concerns durability or security has no effect.
	SettingIgnored = define("setting-ignored", Warning, "server-down")
	// The broker has recently ignored a client's property, or a setting has no effect (cluster check).
	NoEffect = define("no-effect", Warning, "message-missing")
	// A check failed or timed out, or a broker is too old to report findings.
	Unchecked = define("unchecked", Warning, "server-down")

	// A consumer group is paused or disabled.
	Paused = define("paused", Note, "consumers-behind")
	// A member of a consumer group is paused.
	MemberPaused = define("member-paused", Note, "consumers-behind")
	// A consumer group has recovered from failures, but its retries still wait.
	RetriesWaiting = define("retries-waiting", Note, "retry-storm")
	// A consumer group is behind because of its rate limit.
	Limited = define("limited", Note, "consumers-behind")
	// A topic or broker group lacks read or write permission. This is a warning if messages wait in an unreadable topic.
	Closed = define("closed", Note, "sends-fail")
	// A broker group is being drained.
	Drain = define("drain", Note, "sends-fail")
	// The backup's bucket has versioning or stale listings, or has lost objects.
	BackupBucket = define("backup-bucket", Note, "backup-behind")
	// The kernel has denied an optional system call.
	Sandbox = define("sandbox", Note, "server-down")
	// A bulk job is running or has recently failed.
	Job = define("job", Note, "message-missing")
)

// symptoms lists what a cause explains within its consumer group and topic.
var symptoms = map[Kind][]Kind{
	ConsumerRefused:     {NoConsumer, BrokerUnread},
	GroupMissing:        {BrokerUnread},
	BrokerUnread:        {NoConsumer},
	NotCommitting:       {StandsStill, FallsBehind, HotQueue, SlowMember, TooFewQueues},
	QueueBlocked:        {StandsStill, NoConsumer, FallsBehind, HotQueue, SlowMember, TooFewQueues},
	DuplicateClientID:   {QueueUnread, QueuesOverlap},
	ModesDiffer:         {QueuesOverlap, OrderIgnored},
	InvalidFilter:       {FilterMismatch, StandsStill},
	SuspiciousFilter:    {FilterMismatch},
	SubscriptionsDiffer: {QueueUnread, FilterMismatch, HotQueue, SlowMember},
	QueueUnread:         {FallsBehind, HotQueue, SlowMember, TooFewQueues},
	ConsumerFails:       {FallsBehind, HotQueue, SlowMember, TooFewQueues},
	Unacknowledged:      {FallsBehind, HotQueue, SlowMember, TooFewQueues},
	QueuesOverlap:       {HotQueue, SlowMember},
	FrequentRebalances:  {QueuesOverlap},
}

type row struct {
	rank     int
	severity Severity
	runbook  string
}

var rows = make(map[Kind]row)

func define(kind Kind, severity Severity, runbook string) Kind {
	rows[kind] = row{len(rows), severity, RunbookURL(runbook)}
	return kind
}

// RunbookURL returns the address of a page in docs/runbooks.
func RunbookURL(name string) string {
	return "https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/" + name + ".md"
}

// Found returns a finding of this kind.
func (k Kind) Found(evidence, cure string) Finding {
	return Finding{Kind: k, Severity: rows[k].severity, Evidence: evidence, Cure: cure, Runbook: rows[k].runbook}
}
