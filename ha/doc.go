// Package ha (internal to WheelMQ) copies the commit log from a master's store to its slaves'. It knows no controller
// and no service.
//
// # Protocols
//
// A slave's [Client] connects to the master's [Server] and reports the end of its log. The master sends raw log from
// there, and every later report acknowledges it. RocketMQ has two encodings: the plain one, and one with epochs and a
// confirm offset for controller mode. Either end may be a RocketMQ broker. Two WheelMQ brokers first exchange a
// preface that adds TLS, credentials and the store's identity. docs/internals/formats.md has the bytes.
//
// # Equal logs
//
// Epochs tell a slave where its log and the master's part. They can be wrong: RocketMQ omits some, plain mode has
// none, and a master can lose its tail in a power cut. A Client therefore asks for its last record again and compares
// it before it cuts, appends or acknowledges anything. A record holds its offset, time and id, so an equal record
// stands for an equal log before it. After a difference a Client in controller mode searches backwards for the last
// equal record and cuts there. In plain mode nobody decides which log counts, so it stops with [ErrDiverged].
//
// # The in-sync set
//
// With Settings.AllAck, every broker that the controller could elect has every acknowledged record. The Server waits
// for a slave before it proposes to add it, and until the controller has agreed to remove it. The set does
// not shrink below a MinInSyncReplicas of two or more: nothing is acknowledged then, so its members stay complete.
//
// All times are monotonic: a step of the wall clock changes nothing here.
package ha
