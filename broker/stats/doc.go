// Package stats (internal to WheelMQ) counts stored and consumed messages per topic, per group and in total, with the
// averages that RocketMQ's tools read. Counting takes a few atomic adds; the averages come from samples taken every
// second.
package stats
