// Package pop (internal to WheelMQ) tracks the messages that pop consumers have received and not yet acknowledged.
//
// # Windows
//
// A [Window] is one group's view of one stored queue. It has a cursor, which is also the group's consumer offset,
// and the pop time and deadline of each in-flight message: 24 bytes each, in pages of 128 offsets. A receipt handle
// names an offset and a pop time. It is valid while the message is in flight since that pop; any other handle has
// no effect, as in RocketMQ.
//
// The processor visits a topic's queues and the group's retry topics in the order given by chance, priorities and
// popFromRetryProbability. It acquires each window, reads records with the code that serves pulls, and records them
// with [Window.Handed] before it replies. It skips a window that is acquired or blocked. Nothing else about a pop is
// stored: clients derive handles from the reply header, and retried messages carry theirs as a property.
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
// Every change is appended to a [journal.Journal] in pop/ before the reply; record.go lists the records. On a full
// disk pops are refused while acknowledgements continue. Journal damage shows in the health check. The journal is
// synced before consumerOffset.json is saved, so that file is never ahead of it. At start-up the larger of the two
// offsets wins, or the committed one after a clean stop.
//
// Each message is copied once. A copy's __WMQ_SRC names its original and the pop time, and the journal keeps the log
// offset below which it has recorded every copy. Recovery scans the log from there and removes the originals of
// the copies it finds. A copy that the journal records but a power cut removed is made again.
//
// # Standby
//
// The journal is not part of the log. A replica receives all windows together with the consumer offsets
// ([Service.Export]) and journals the differences. What was popped or acknowledged since then is delivered again.
//
// # Stores of RocketMQ
//
// The importer reads RocketMQ's revive topic from after the revive group's offset, marks the messages of each
// checkpoint as in flight, and reads consumerOrderInfo.json once. [Service.HandOver] does the reverse. It writes
// checkpoints of up to 32 messages to the timer topic, because in the revive topic a checkpoint that is not yet due
// would block those after it.
//
// A model test checks pops, acknowledgements, changes and resets across restarts, kills and power cuts; test/crash
// does the same to the binary.
package pop
