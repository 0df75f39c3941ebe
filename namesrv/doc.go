// Package namesrv (internal to WheelMQ) implements the name server. Table holds the routes; Server adds broker expiry,
// the KV configuration and the request handlers.
package namesrv
