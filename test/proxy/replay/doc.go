// Package replay replays the recordings in golden/grpc against WheelMQ. They hold every message
// between gRPC clients and RocketMQ 5.5.0's proxy in cluster mode, one event per line. One holds
// what that proxy asked of its broker for lite topics, and is replayed against our broker.
//
// The replay sends the recorded requests in order while a virtual clock follows the recorded time. It
// compares every field of every response, after masking handles, store positions and server times.
// Each remaining difference must be listed under grpc/ in test/exceptions.md, and each listed one must
// occur.
package replay
