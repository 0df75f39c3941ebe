// Package inflight (internal to WheelMQ) tracks the messages that consumers have received and not finished. Only test
// servers use it.
//
// Commits come too late for that: clients send them every five seconds. But each pull of a clustering group carries
// the client's progress, and a client pulls again as soon as its long poll ends. So the Tracker nudges lagging
// clients: it ends their long polls and reads their next pulls. It sends GET_CONSUMER_RUNNING_INFO only to
// broadcasting groups, and never to the Go client, which answers it without locking and would fail go test -race.
//
// A popped message is unfinished until its consumer acknowledges it, changes its invisible time or disconnects, or
// until it is visible again.
package inflight
