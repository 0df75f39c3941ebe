// Package transfer moves waiting messages from one broker group to another, each exactly once.
//
// # The source
//
// A pending message leaves with one record of the timer queue. That record cancels the message, holds all of it, and
// names the target (tag.go). So at any instant the message is either pending here or owed to one group. The outbox
// sends these records, once they are durable, until their target has confirmed them (outbox.go).
//
// Parked messages and dead letters do not fire, so their own queues are sent as they are. Each such queue has one
// target for good, and its messages are marked as handled after the confirmation (queue.go).
//
// # The target
//
// The records of one source and queue form a stream in log order. The inbox keeps the position of each stream, and drops
// what it has seen (inbox.go). A batch lies between two records of that state, and each stored message names its source
// record. After a crash or a failover within a batch, the log therefore tells how far it got.
package transfer
