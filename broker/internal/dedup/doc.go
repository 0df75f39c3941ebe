// Package dedup drops a send whose topic has taken its key within its window, and gives it the first one's answer.
//
// # The table
//
// The record that takes a key carries a [message.DedupMark], so the two are stored, replicated and cut together. The
// table of keys maps the mark's digest to the answer. A master fills it as it stores, and a start or a slave fills it
// from the log (replay.go). A checkpoint says from where (checkpoint.go).
//
// # Notes
//
// A dropped send leaves a note in rmq_sys_wheelmq_dedup and is answered like that note. The note follows the first
// message in the log, so whatever confirms it has confirmed the first: the disk, the slaves and the master's lease.
//
// The same topic gets a beacon in each log file in which keys are taken. A broker that has seen none reads no log and
// runs no goroutine.
//
// # Transactions
//
// A half message holds its key while it is open, and for good once its commit has an entry too. A send with the key of
// another open transaction waits for the outcome: if it were answered, its producer would commit a message that the
// first producer can still roll back. Only another attempt of the same message joins the transaction.
//
// # Several groups
//
// Package placement brings a send to its key's home. When the homes change, the keys stay where they are until they
// expire, and the new home asks for them (holders.go).
package dedup
