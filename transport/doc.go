// Package transport (internal to WheelMQ) handles what precedes the application protocol on a connection: a PROXY
// protocol header and a TLS handshake. As on RocketMQ, one port serves TLS and plaintext, and the first byte selects
// between them.
//
// An Acceptor holds the policy of a port. The event loop of package server consults it directly; the gRPC and
// HTTP servers use Acceptor.Listener. ClientTLS configures outgoing connections.
//
// Each handshake checks whether the certificate files have changed, so renewal needs no goroutine and no restart.
package transport
