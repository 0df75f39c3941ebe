// Package explain (internal to WheelMQ) says where a message is, why, and how late it came. It reads the message's
// records and the groups' offsets and subscriptions over the RocketMQ protocol.
package explain
