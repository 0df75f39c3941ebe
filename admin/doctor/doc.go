// Package doctor (internal to WheelMQ) repeats the steps of a client to find out why it cannot reach a topic.
package doctor
