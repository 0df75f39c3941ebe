// Package ha tests replication and failover with real processes on the hosts of a lab.
//
// By default only the groups that are all WheelMQ run. WHEELMQ_TARGET=peer adds every mix with RocketMQ 5.5.0. A
// subtest's name gives the kinds of master, slave and controller:
//
//	WHEELMQ_TARGET=peer go test -v ./ha -run TestTable/peer-ours-peer
//
// A failed test keeps its servers' output, their stores and the clients' history, and prints where.
package ha
