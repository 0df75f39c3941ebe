// Package doctor (internal to WheelMQ) repeats the steps of a client to find out why it cannot reach a topic, and adds
// the findings of the cluster.
package doctor
