// Package lanes divides the messages of a base group between it and its lanes, and hands over what a closed lane has left.
//
// # Spans
//
// The attributes of a group say what an operator wants (package lane). What is in force is a row in the log, one for
// each lane's group (row.go), so slaves, seeds and backups have it in order with the messages. An opening is a span of
// the log between two such records. A message of the lane that enters its queue within the span is the lane's: the
// base leaves it out, and the lane's group leaves out all others (decide.go).
//
// A span covers the topics that its row lists. A read that meets a message of an open lane in another topic stops until
// the row lists that one too; a slave asks its master for that. So the base has left out nothing in a topic that the
// hand-over does not visit.
//
// # The hand-over
//
// The record that closes a span notes how far each queue was given to the lane's members. They get nothing beyond that,
// and a short time to finish what they hold. Then the queue is cut at their offset, and the lane's messages from there
// on are copied to the end of the same queue, addressed to the base (message.PropertyFor). Every kind of consumer reads
// that queue, and applies its filter.
//
// A popped message in flight stays with its member. If it is not acknowledged it becomes a retry. The lane's retry
// topics are handed over like the other queues, and again whenever a retry arrives, until the lane is opened again.
//
// A copy names its source. A row says before the first copy that copies follow, and after the last how far they got.
// Whoever finds the first without the second reads the log from there, so a kill or a failover copies nothing twice.
// The base leaves a copy out once its source has left the topic, so a hand-over prolongs no message's time (copies.go).
package lanes
