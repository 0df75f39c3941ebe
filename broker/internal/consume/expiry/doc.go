// Package expiry keeps expired messages from consumers.
//
// Nothing is deleted and no offset is moved. A group's read leaves an expired record out, as a filter does, and counts the
// record or stores a dead letter. Lag subtracts the expired records that a group has not come to yet.
//
// Only reads of topics that may hold an expiring record look at records: topics with message.ttl, and marked topics. A mark is
// a topic's name in the log, and says that records of the topic may have their own time to live.
//
// Invariants:
//   - In the log, a mark precedes the first record that needs the mark. So a broker that has the record has the mark.
//   - If a group keeps expired messages, a read passes an expired message only after appending the dead letter.
//   - A record counts once for each group, as long as the ledger remembers the record. The ledger is bounded, and
//     outlives only a clean stop.
//
// Example: a message with 60 s to live enters a topic at 12:00:00. Group g reads at 12:00:59 and gets the message. From
// 12:01:00 on, the lag of group h excludes the message, and the next read of h leaves it out.
package expiry
