// Package cold reads from the disk on behalf of the event loops, and limits what consumer groups read from it.
//
// A handler asks the store whether the records and queue units that it needs are in memory. If they are not, it defers
// its reply, and a worker of this package loads them and runs the request again. Nothing is copied: the page cache is
// the buffer, and the store frees what was loaded longest ago.
//
// A group that has had to wait in a queue becomes a reader. Other workers load its next records while it consumes the
// last ones, in steps that grow with what it has taken. It stops being a reader when it reaches log that did not come
// from the disk, or when it pauses.
//
// What readers take counts against RocketMQ's thresholds for cold reads, for each group and for all together.
//
// The methods that handlers call accept a nil Service, for which everything is in memory.
package cold
