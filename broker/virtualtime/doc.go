// Package virtualtime (internal to WheelMQ) advances the virtual message clock of a test server.
//
// Due times, store timestamps, searches by time and file ages follow the virtual clock. Connections, heartbeats, long
// polls, queue locks, name server liveness and flush intervals stay on the machine's clock, because clients run in
// real time and would otherwise appear dead. Package store describes how the clock survives a restart.
//
// # Advancing
//
// The [Engine] alternates between settling and jumping to the next due time, so every message is delivered at its
// exact millisecond. Settling first waits for group commits, because a send-back is answered before it is durable. It
// then waits for delay levels, timers, transaction checks and pop redelivery, in that order; each returns its next
// due or retry time. Delay levels deliver by due time, then level, then arrival.
//
// # Waiting for clients
//
// [Engine.Advance] does not wait for clients. Every other way of advancing does,
// because a failed message comes back with a new delay: sixteen retries are sixteen steps. Package inflight decides
// who is busy. That includes producers whose one-way commit or check response is outstanding.
//
// A clustering group is idle when it has committed the end of each queue. Clients commit only every five seconds, but each
// pull carries their progress, so the tracker ends their long polls, 1 to 20 ms apart, and reads the next pulls.
// Broadcasting members are asked with GET_CONSUMER_RUNNING_INFO. The Go client has a data race in its handler for that
// request, so its broadcasting members count as idle once they have received everything. A popped message keeps its client
// busy until it is acknowledged, its invisible time changes or ends, or the connection closes.
//
// The engine does not wait for CONSUME_ACTIVELY, disabled or offline groups, nor for work that a handler passes to
// other threads. After 45 s of real time without progress, or when the context ends, the error names the group,
// topic, queue and client. [Engine.AdvanceWithClients] goes on with a warning instead, because a test may block a
// listener on purpose while time passes.
package virtualtime
