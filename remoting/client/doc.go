// Package client (internal to WheelMQ) makes outgoing calls over one connection: a broker to its name servers.
package client
