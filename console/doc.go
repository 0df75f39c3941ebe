// Package console (internal to WheelMQ) is the HTTP server of an instance: health probes, metrics, and the handlers and
// pages that it is given. Package web has the pages.
package console
