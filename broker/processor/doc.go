// Package processor (internal to WheelMQ) holds the broker's request handlers, one file per request family. A handler
// decodes the header, calls services with plain Go types and encodes the reply. Each family lists its request codes in
// a Routes method.
package processor
