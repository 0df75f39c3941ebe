package message

import "net/netip"

// Record is a message to be appended to the CommitLog. The caller fills the first
// group, the store the second. Body and Properties are only read during the append;
// the store keeps no reference to them.
type Record struct {
	Topic                     string
	QueueID                   int32
	Flag                      int32 // the user's own flag, opaque to the broker
	SysFlag                   int32 // SysFlag* bits
	BornTimestamp             int64 // ms, the client's clock
	BornHost                  netip.AddrPort
	StoreHost                 netip.AddrPort
	ReconsumeTimes            int32
	PreparedTransactionOffset int64 // log offset of the half message of a committed transaction, else 0
	Body                      []byte
	Properties                []byte // name 0x01 value 0x02 …
	// Scratch is a reusable buffer for hooks that rewrite Properties. The caller's Properties must not alias it.
	Scratch []byte
	// Internal records are the broker's own: due messages, retries, dead letters. They may
	// use the space that is kept for them on a full disk.
	Internal bool
	// TimedRetry makes the timer properties apply although the topic is a retry topic.
	TimedRetry bool
	// TagsKnown means that the caller has set TagsCode.
	TagsKnown bool
	// Ordinary and OnlyTimer select a fast path. Surveyor.Survey scans a client's properties once and sets at most one
	// of them, so that the append hooks and the store need not each scan the properties again.
	//
	// Ordinary means that no property requests a broker feature (delay, timer, transaction, TTL, light queue) or has a
	// name reserved for the broker. OnlyTimer means the same, except for TIMER_* and the properties that set Named.
	// With either flag, TagsCode must be set.
	//
	// False is always safe: it only costs the scans. Code that adds such a property to a surveyed record for a later
	// step to act on must clear both flags, or that step is skipped.
	Ordinary, OnlyTimer bool
	// Named means that the survey has found WMQ_TIMER_KEY or WMQ_TIMER_CANCEL.
	Named bool
	// Attended means that the writer will answer the pulls that wait for the record; see longpoll.Service.Attend.
	Attended bool
	// Admitted means that the record belongs to a batch that has passed the limits on pending timers as a whole.
	Admitted bool
	// TimerOut is the TIMER_OUT_MS that was given to a record of rmq_sys_wheel_timer.
	TimerOut int64
	// RecallClock is set together with TimerOut.
	RecallClock RecallClock
	// Dedup, if set, is applied after the hooks.
	Dedup *DedupMark
	// Before is a record that a hook adds. The appender stores it just before this one, and passes it to no hook.
	Before *Record

	// Set by the store.
	QueueOffset     int64  // units, not bytes
	CommitLogOffset int64  // bytes
	StoreTimestamp  int64  // ms, taken inside the append lock
	TagsCode        int64  // of its queue unit; see TagsKnown
	Size            int32  // bytes in the log
	BodyCRC         uint32 // see Header.PrepareBatch
	Light           bool   // it enters or deletes light queues
	Checksum        bool   // its encoding ends with a checksum of the whole record
}

// View is a stored record read in place. Its slices alias the bytes it was parsed
// from and live as long as those.
type View struct {
	Size                      int32
	BodyCRC                   uint32
	QueueID                   int32
	Flag                      int32
	QueueOffset               int64
	CommitLogOffset           int64
	SysFlag                   int32
	BornTimestamp             int64
	BornHost                  netip.AddrPort
	StoreTimestamp            int64
	StoreHost                 netip.AddrPort
	ReconsumeTimes            int32
	PreparedTransactionOffset int64
	Body                      []byte
	Topic                     []byte
	Properties                []byte
}

// RecordFor returns a copy of the message for another queue, with new properties. It aliases v's bytes.
func (v *View) RecordFor(topic string, queueID int32, properties []byte) (r Record) {
	v.Readdress(&r, topic, queueID, properties)
	return r
}

// Readdress is RecordFor without a copy of the result.
func (v *View) Readdress(r *Record, topic string, queueID int32, properties []byte) {
	*r = Record{}
	r.Topic = topic
	r.QueueID = queueID
	r.Flag = v.Flag
	r.SysFlag = v.SysFlag
	r.ReconsumeTimes = v.ReconsumeTimes
	r.BornTimestamp = v.BornTimestamp
	r.BornHost = v.BornHost
	r.StoreHost = v.StoreHost
	r.Body = v.Body
	r.Properties = properties
}
