// Package exchangelog (internal to WheelMQ) records the last requests and replies of a test server, so that a failing
// test can print them. Routine requests (heartbeats, route queries, commits, empty pulls) collapse into one row each.
package exchangelog
