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
// What readers take counts against RocketMQ's thresholds for cold reads, for each group and for all together.
//
// The methods that handlers call accept a nil Service, for which everything is in memory.
package cold
