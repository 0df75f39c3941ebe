// Package client (internal to WheelMQ) tracks connected producers and consumers and their subscriptions, and sends
// requests to them.
//
// # Membership
//
// The [Registry] notifies every member of a group's change before the heartbeat, disconnect or expiry that caused it
// completes. One goroutine sleeps until the longest-silent member expires.
//
// Joins and departures are logged with a rate limit, and the latest departures stay in memory, so that an operator can find a
// process that took a group's messages and left.
//
// A planned stop saves the members of each group and sends no notifications for the connections it closes. After the
// restart those members are expected until their next heartbeat. Clients rebalance by the broker's member list, and
// the Go client gives up all its queues when that list is empty.
//
// # Subscriptions
//
// Each member has its own subscriptions. The group's subscription to a topic is the one that arrived last among its
// members. It is saved in config/wheelmqSubscriptions.json, to serve pulls that precede a heartbeat.
//
// # Calls to clients
//
// [Registry.Ask] sends a request on its own goroutine and passes on the response or the timeout. The handler defers its
// reply, so no worker waits for a client, and the number of calls is bounded. Request-reply uses it: the replier gets its
// response when the call to the requester ends. A requester is found by the client ID of its heartbeats, or by the
// connection that carried its request.
package client
