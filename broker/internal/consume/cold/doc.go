// Package cold reads from the disk on behalf of the event loops, and limits the disk reads of consumer groups.
//
// A handler asks the store whether the needed records and queue units are in memory. If not, the handler defers the
// reply, and a worker of this package loads the data and runs the request again. Nothing is copied: the page cache is the
// buffer, and the store frees what was loaded longest ago.
//
// A group that has had to wait for the disk in a queue becomes a reader. Other workers load records ahead of the reader,
// in steps that grow with the messages taken. The group stops being a reader after a pause, or on reaching a part of the
// log that did not come from the disk.
//
// Invariants:
//   - The service calls back each accepted request once, even after a failed load or during Close.
//   - The steps of all readers together aim at half of the store's limit for loaded log.
//
// Example: a group pulls at offset 0 of an old queue, and waits while a worker loads the offsets 0 to 31. After the group
// has taken these 32 messages, a step loads up to 64 more, so the pull at 32 is answered on the event loop.
//
// What readers take counts against RocketMQ's thresholds for cold reads, for each group and for all together.
//
// The methods that handlers call accept a nil Service, for which everything is in memory.
package cold
