// Package logstate keeps small values in the commit log, so that the values reach slaves, seeds and backups in order with
// the messages. Each value has one queue of rmq_sys_wheelmq_cluster.
//
// Invariants:
//   - Each record holds a whole value as JSON. The last readable record of a queue is the current value.
//   - The current records pin the log. The master rewrites values older than 30 minutes, so that the pin moves on.
//
// Example: [Drain] is put at log offsets 1,000 and 5,000. A slave that is promoted with the log up to 4,000 reads the
// first value, which was in force when the slave's last message was stored.
package logstate
