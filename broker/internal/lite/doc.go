// Package lite decides which lite topic a client of a lite group gets next. The messages are in the store's light
// queues and the progress is in the offset table; batches are only in memory. The sets of the clients are saved and
// copied to slaves a moment after they change, so that a restart or a failover need not wait for their next refresh.
//
// A pair is a group in one lite topic. It is ready if the group's offset is below the lite topic's end and no batch is
// out. Readiness is a state: a send, a subscription, an acknowledgement, a timeout and a move of the offset each put a
// ready pair at the back of every subscriber's list, under one lock. A pop claims pairs from the front of its client's
// list, reads them without the lock, and hands each out as a batch.
//
// The members of a wildcard group share one list, and a pair exists only while it is in that list or has a batch. A
// sweep over the parent's lite topics fills the list when the first member joins, and again after the list was full.
// It goes only as fast as the members pop.
//
// One loop ends the batches whose time is up, sweeps, lets idle lite topics expire and drops the sets of silent
// clients. It sleeps while none of that is due.
package lite
