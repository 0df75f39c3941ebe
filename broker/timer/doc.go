// Package timer (internal to WheelMQ) delivers messages at an arbitrary time, to the millisecond. Package store/timer
// holds its files and package due runs its loop. Times are Unix milliseconds on the message clock unless a name says
// otherwise.
//
// # The path of a message
//
//	admit.go    transformTimerMessage turns the send into a record of the timer queue
//	enqueue.go  the record becomes an entry in a timeline (timeline.go)
//	load.go     three seconds ahead, the entries of its second are read into a bucket (bucket.go)
//	            without the messages of a large one that were moved or cancelled by ID (load_survey.go);
//	            another goroutine reads the timer files and the cancels first (load_preview.go)
//	prefetch.go its record is read into memory, from the copy that stager.go made before it left the page cache
//	topics.go   a hash of its topic is known before that
//	peaks.go    in a large bucket, topics with many messages get queues of their own, so that they delay no others
//	deliver.go  at its millisecond, a copy is appended to the real topic
//
// The timer queue is queue 0 of rmq_sys_wheel_timer. Its records carry TIMER_OUT_MS, REAL_TOPIC and REAL_QID as in
// RocketMQ, and the exact due time in __WMQ_DUE. A message has these properties first, so the enqueuer reads only
// two; a cancel has them last and is parsed in full (record.go). Admission drops the TIMER_* properties that only
// a broker may set and makes relative delays absolute, so a forwarded or retried copy does not wait again.
//
// There are two timelines. A relative delay follows the message clock, which never steps. An absolute time follows
// the wall clock. A virtual clock has no wall clock, so there an absolute time becomes the delay the client meant.
//
// One goroutine enqueues, loads and delivers in passes under one lock (loop.go, service.go). A pass delivers one
// batch of each due queue, by due time and then arrival, in groups of up to 128 copies per append. Other
// goroutines stage and prefetch cold records, sort far files and save checkpoints. Sharing a batch with a second goroutine, to
// build or to append its copies, is no faster on two cores.
//
// # Why a message can be late
//
//	deferred.go        the disk has no space for a far entry
//	held.go            its record is still being read, or an earlier one of its topic
//	blocked_topics.go  its topic temporarily rejects messages; a permanent rejection parks the message
//	deliver.go         the store rejects all messages, or too many copies are unconfirmed
//	load.go            its hour is still being sorted; if the sort fails, segments are read a minute at a time
//	repair.go          a timer file is corrupt, and the commit log is being searched
//
// health.go reports the reason, and metrics.go the numbers.
//
// # Cancelling and rescheduling
//
// A recall, or a message with TIMER_DEL_UNIQKEY, is an entry in the second of its target's TIMER_OUT_MS (cancel.go).
// It removes the messages of that second with its topic and key, whichever arrived first. It is dropped with the
// second, so cancels do not accumulate. Until then, the counts by topic assume that it matches (recalls.go).
//
// A change by [ID] appends one superseding record, under the lock and only while the message is pending (change.go). Its
// __WMQ_SUP names the old message, and it holds the whole message again unless it only cancels. The old message is withheld
// in memory until that record is enqueued, and start-up enqueues the whole queue before it delivers. So a superseded message
// is never delivered. The copy's __WMQ_SRC names the first record, the number of changes and the last record.
//
// A recall names the original due time, so a rescheduled message carries that time in __WMQ_FIRST, and a bounded index leads a
// cancel to its present second (rescheduled.go). Where that may not be enough, a recall also searches (find_recalled.go).
//
// A [Sweep] (sweep.go) reads a time range in file order for counts and bulk changes, which append the same records
// (replace.go). It takes cold records from the stage (sweep_staged.go).
//
// A [Finder] (find.go) looks messages up by key or ID in the store's index, and in a table of those that have outlived
// their record in the commit log (outlived.go). It also finds the record that has ended a message (find_ending.go).
//
// Listings (list.go) and searches take a snapshot of the files under the lock and read it without the lock, in bounded
// memory. "wheelmq timers --store" runs the same code over a region.Scratch, which keeps all writes in memory.
//
// # Named timers
//
// A message with WMQ_TIMER_KEY or WMQ_REPEAT (named_admit.go) is an ordinary timer record that starts with its whole state,
// __WMQ_PLAN (plan.go). An index of the latest record per topic and key follows the timer queue (names.go). A send that
// takes over a name withholds the old message, and the loop then writes a superseding record for it; after a crash the
// replay detects that this record is still missing. A due run stores the next one before its own copy (series.go). Pausing
// and changing append one superseding record (named.go). A series that is sent again may take over its predecessor's run
// (series_resent.go). For a send without a delay, only a cancel enters the timer queue.
//
// The index is a table on disk (names_table.go), and the checkpoint has its state (names_checkpoint.go). The loop reads it
// under the lock, so other goroutines load its rows into memory first: a send before it is stored, and the prefetcher when a
// second is loaded. Sends also wait while the enqueuer is behind (names_intake.go). After a failed read nothing is enqueued
// or delivered until the table is rebuilt from the pending messages (names_recover.go). Listings (named_list.go) and the
// search for keys that belong elsewhere (names_sift.go) read snapshots.
//
// A message that moves to another broker group leaves with a job's cancel record and arrives as a restored one
// (transfer.go).
//
// # Durability
//
// The timer queue is the record of what was accepted. timer/checkpoint is saved every three seconds while the state changes
// and references only durable data (saver.go). Start-up truncates the timer files to it, replays the queue from its offset,
// and searches the commit log for the copies made since (recover.go). Without a usable checkpoint it scans the far files and
// replays the whole queue.
//
// A timer pins the commit log for about two hours at most ([Service.Pinned]). A blocked topic pins it for as long as it
// rejects messages, because only the copies show which later messages were delivered.
//
// # Replicas
//
// A standby (standby.go) enqueues and loads by the time of the log, and removes a message when the log shows its copy
// (copies.go) or its cancel. The master's [Position] only keeps it bounded. Periodic checkpoints wait until the replicas
// have their log; a log truncation below one causes a rebuild (rewound.go). rolled.go skips the records that a RocketMQ
// master repeats, and rocketmq_slave.go names what a RocketMQ slave would not honour.
//
// rocketmq.go imports pending timers from RocketMQ and exports them back.
//
// # Concurrency: goroutines
//
// Admission, changes, listings and searches run on the caller's goroutine. Start launches six goroutines:
//
//	Service.pass         the loop: enqueues, loads and delivers
//	sorter.run           runs the file jobs, such as sorting far files
//	stager.run           copies records to the stage before they leave the page cache
//	prefetcher.run       reads the records of the loaded seconds into memory
//	prefetcher.runNames  does the same for the rows of their timer keys
//	saver.run            writes checkpoints
//
// Others start on demand: a preview reads for the loader, mender.run rebuilds the table of keys, repair.go searches the log for
// lost entries, and statsCache waits for state.mu so that metrics and health checks need not. Close waits for all of them. A [Finder]
// runs outlived.run until its own Close, and each keytable has a background goroutine.
//
// # Concurrency: lock order
//
// state.mu, which comments call "the lock", guards the timelines and the parts of the Service. An arrow means that the
// right lock is acquired while the left one is held. The reverse must never happen.
//
//	Admission.batches → congestion.mu → state.mu (through AdmissionOptions.CountAt)
//	Admission.batches → reservedNames.mu, unmatched.mu, ruleNotes.mu, putOffSeries.mu
//	saver.saveMu      → state.mu, saver.mu
//	sieve.sifting     → state.mu
//	state.mu          → statsCache.mu
//
// outlived.mu is never held together with another lock of this package. The locks of the store, of store/timer and of
// the keytables come after all of these. Code that holds state.mu releases it with state.unlocked for a long read or a
// save, and must then check again what it had found.
//
// # Concurrency: callbacks
//
// Options.Appender, Park, Topics and Counted run under state.mu, as do the arguments of Export and SiftKeys. They must
// not call a method of the Service that locks. Options.First runs without the lock. Two rules follow:
//
//   - The service appends only as appender.FromScheduler. handleScheduleMessage ignores that origin, so an append never
//     re-enters the Admission, which may need state.mu.
//   - The store can call Arrived from within such an append. Arrived and the completions of appends therefore only
//     use atomics and channels.
//
// # Invariants
//
// After every pass (counters_test.go asserts these in all tests, including those that crash):
//
//   - A timeline's loaded buckets are in ascending order, at most one for each second.
//   - A bucket's counts of waiting, in-flight and blocked messages match its entries, and add up to state.loaded and
//     delivery.inFlight. No bucket is dropped while it has a message in flight or blocked.
//
// For the checkpoint that a kill or a power loss leaves (invariants_test.go):
//
//   - copiesFrom ≤ logEnd ≤ the end of the recovered commit log.
//   - queueOffset ≤ the end of the recovered timer queue.
//
// A replica that truncates its log after a failover may break both. New then discards the checkpoint and replays the queue.
package timer
