// Package chaos injects faults into clusters under load and checks their guarantees.
//
// A round injects one fault, repairs it, and waits until the brokers are in sync and their logs are equal byte for byte. A
// cluster lives for ten rounds. Then package history checks all that its clients and operators saw, and wheelmq store check
// reads the stores. The last digit of a cluster's seed chooses its topology:
//
//   - 2, 6: three servers as in deploy/compose-cluster.yaml, of which one stops, is partitioned or becomes unresponsive.
//   - 3, 7: those and a second group, with timers that are replaced, cancelled and drained.
//   - 9: two such groups, which also lose responses and unconfirmed keys, and change the homes of keys.
//   - others: one group whose name server and controllers run separately. It is subjected to kills, freezes, partitions,
//     full disks, clock steps, two simultaneous faults, power losses, corruption and deleted log files.
//
// All but the digit 9 also lose two of three brokers and most controllers with their disks, and are recovered as the manual says.
//
// With -clients the first two topologies get official gRPC clients with default settings, and the digit 2 also Java's
// clients. They must be served within 10 s of a healthy majority, or 35 s if their route names another master. A client that
// needs an unresponsive server depends on its timeouts alone. It must recover, but its wait has no limit while that server
// is frozen, or after it has lost power. A fault whose waits are measured while it lasts begins only when Java's clients are
// connected to name servers again, because two faults between two fetches cost a whole fetch.
//
// With -clients the digit 9 gets the official Java and Go producers for remoting and gRPC instead. They send plain and
// delayed messages with WMQ_DEDUP_KEY, and others to a topic with dedup.retries, and retry each until it is acknowledged.
// Each key must be in its topic once, every acknowledgement must name that message, and the brokers must have dropped some.
//
// With -lanes a base has two lanes that open and close every few seconds, and whose consumers are slow and fail. Each message
// must be finished by a group that may have it, and no hand-over may copy a record twice.
//
// A cluster's seed fixes its faults and messages, but not their timing. To reproduce the cluster of a subtest:
//
//	go test -v ./chaos -run TestChaos -rounds 10 -seed 1234 -clients -lanes
package chaos
