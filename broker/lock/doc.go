// Package lock (internal to WheelMQ) holds the queue locks of orderly consumers in memory, like RocketMQ's
// RebalanceLockManager.
//
// A lock lasts 60 s after its last renewal, twice as long as a client trusts it. That margin alone keeps a queue from
// having two owners during a network partition. A member that has left may still be consuming, so its
// locks are released 35 s after their last renewal, not when its connection closes.
//
// A lock belongs to a process, not to a client ID: two processes with the same ID never hold the same lock.
//
// A model test in package broker plays the Java client's rebalance, renewal and expiry with random joins, deaths,
// partitions and freezes. It checks that no queue has two owners, that no message is skipped, and that consumption
// resumes once locks and connections have expired.
package lock
