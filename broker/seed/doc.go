// Package seed (internal to WheelMQ) gives a replica what the log of its WheelMQ master cannot: the message clock, and
// the state that predates the log.
//
// Far timers outlive their records. Once retention has deleted the start of the master's log, an empty or outrun
// replica therefore copies the master's store instead of its log. A replica whose timers were ahead of a cut copies
// only their files and the rest of the log. An empty replica also copies an imported store, whose log lacks the
// deletions and deliveries that only RocketMQ's RocksDB knew.
//
// The [Master] sends a snapshot of package store/backup in pieces, to one replica at a time. The [Replica] stages it
// beside its running store, and the next start installs it.
package seed
