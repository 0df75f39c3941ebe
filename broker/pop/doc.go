// Package pop (internal to WheelMQ) tracks the messages that pop consumers have received and not yet acknowledged.
//
// # Windows
//
// A [Window] is one group's view of one stored queue. It has a cursor, which is also the group's consumer offset,
// and the pop time and deadline of each in-flight message: 24 bytes each, in pages of 128 offsets. A receipt handle
// names an offset and a pop time. It is valid while the message is in flight since that pop; any other handle has
// no effect, as in RocketMQ.
//
// The processor visits a topic's queues and the group's retry topics in an order determined by a random choice, priorities
// and popFromRetryProbability. It acquires each window, reads records with the code that serves pulls, and records them with
// [Window.Handed] before it replies. It skips a window that is acquired or blocked. Nothing else about a pop is stored:
// clients derive handles from the reply header, and retried messages carry theirs as a property.
//
// # Retries
//
// A [due.Loop] sleeps until the earliest deadline and revives the message at that millisecond: it copies it to the
// group's retry or dead-letter topic. The task heap has one entry per pop, which is checked against the window when
// it is due, so an acknowledgement never searches the heap.
//
// An ordered pop has no retry topic. Its messages form a block, with a deadline for each, which closes the queue to
// the group until all of them are acknowledged or visible again, or the offset is reset. The next block inherits
// the acknowledgements after the cursor, so those messages are not delivered again, and takes no new message while it
// has such a gap.
//
// # Recovery
//
// Every change is appended to a [journal.Journal] in pop/ before the reply; record.go lists the records. On a full disk pops
// are rejected while acknowledgements continue. Journal corruption shows in the health check. The journal is synced before
// consumerOffset.json is saved, so that file is never ahead of it. At start-up the larger of the two offsets wins, or the
// committed one after a clean stop.
//
// Each message is copied once. A copy's __WMQ_SRC names its original and the pop time, and the journal keeps the log offset
// below which it has recorded every copy. Recovery scans the log from there and removes the originals of the copies it
// finds. A copy that the journal records but a power loss removed is made again.
//
// # Standby
//
// The journal is not part of the log. A replica receives all windows together with the consumer offsets
// ([Service.Export]) and journals the differences. What was popped or acknowledged since then is delivered again.
//
// # RocketMQ stores
//
// The importer reads RocketMQ's revive topic from after the revive group's offset, marks the messages of each
// checkpoint as in flight, and reads consumerOrderInfo.json once. [Service.HandOver] does the reverse. It writes
// checkpoints of up to 32 messages to the timer topic, because in the revive topic a checkpoint that is not yet due
// would block those after it.
//
// A model test checks pops, acknowledgements, changes and resets across restarts, kills and power losses; test/crash does
// the same to the binary.
//
// # Concurrency: goroutines
//
// Pops, acknowledgements and changes of the invisible time run on the caller's goroutine. Start launches three
// goroutines, and Close waits for them: the loop (reviver.pass), the journal's syncer and the journal's compactor. If the
// append of a retry waits for the disk or for replicas, a goroutine of the store finishes that retry.
//
// Window.busy admits one pop at a time to a window. It is a flag for which nobody waits, so it cannot deadlock.
//
// # Concurrency: lock order
//
// A goroutine that holds one of these locks may acquire only locks further down the list:
//
//	Service.copying    one retry's append, or the deletion of windows
//	Journal.compactMu  allocation and compaction of journal files
//	Journal.syncMu     one sync of the journal
//	Service.mu         the set of windows
//	Window.mu          one window; two are never locked together
//	Journal.mu         appends to the journal
//
// taskHeap.mu and importer.mu are leaves that may be acquired under Window.mu. The locks of the store and of the offset
// table's rows also come after Window.mu. Saving the offset table syncs the journal, so it must happen outside
// Service.mu and Window.mu.
//
// # Concurrency: callbacks
//
// These callbacks can run under a lock. They must not call a method that needs this lock or an earlier one.
//
//	Options.Appender, Park, Topics, Groups, Shared, MessageTTL         Service.copying
//	Options.Visible, Due, the Renewer, Visit.Begin, Handover.Put       Window.mu
//	the done function of a pop, an acknowledgement or a change         Journal.syncMu
//	the methods of compactor                                           Journal.compactMu
//	compactor.Watermark, which therefore takes no lock                 also Journal.mu
//
// # Invariants
//
// These hold whenever no request or retry is in progress. The model test asserts them after each step, including kills and
// power losses (invariants_test.go).
//
//   - Service.windows and Service.byID hold the same windows, and none of them is deleted.
//   - A window's count matches its in-flight entries, and Service.inFlight is the sum over all windows.
//   - Service.live counts, for each journal file, the in-flight messages whose latest record is in that file. The
//     compactor relies on it to drop a file without reading it.
//   - The loop wakes no later than the earliest deadline of an in-flight message.
package pop
