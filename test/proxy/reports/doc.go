// Package reports checks that the problems which users have reported about RocketMQ's proxy do not
// occur here. docs/reference/grpc.md describes the problem behind each test.
package reports
