// Package election holds the rules of a controller: who belongs to a broker group, who is alive, and who becomes master.
// The package uses no socket or clock; package controller calls it and replicates the results.
//
// A [Group] is the replicated state. [Liveness] is one controller's own heartbeat table, and yields a [View] for each
// decision. The leader is the controller that decides. An unclean election may choose a broker outside the in-sync set.
//
// Invariants:
//   - Every change of the master increases MasterEpoch, and every change of the in-sync set increases InSyncEpoch.
//   - [Group.Alter] accepts a new set only from the master, and only with both current epochs.
//   - A new master comes from the in-sync set, unless the election is the group's first, unclean or forced, or a recovery.
//   - Only force elects an empty broker while one with messages applies for membership (applicants.go).
//   - An election keeps a master that could still hold a lease, unless the request designates or forces another broker.
//
// Example: broker 1 is master in epoch 4, the set is {1, 2}, and the heartbeat timeout is 10 s. Broker 1 stops sending
// heartbeats, while brokers 2 and 3 keep reporting. After 10 s, broker 2 becomes master in epoch 5, even if broker 3 has a
// longer log. A late request from broker 1 to change the set is rejected.
package election
