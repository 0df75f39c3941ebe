// Package admin (internal to WheelMQ) is an administration client. It speaks the RocketMQ protocol and works with
// RocketMQ too.
package admin
