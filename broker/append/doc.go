// Package appender (internal to WheelMQ) is the only write path into the store. Sends, send-backs and due messages all
// pass through an Appender and its ordered hooks. The directory is named append, which is a builtin in Go.
package appender
