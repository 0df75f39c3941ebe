// Package filter (internal to WheelMQ) decides whether a subscription matches a record.
//
// A subscription is compiled once and cached by its text. A tag filter compares the hash in the consume queue unit;
// collisions pass, because clients compare the tag itself. An SQL92 filter reads the record's properties in place and
// allocates nothing. RocketMQ's enableCalcFilterBitMap only saves decoding, so it has no counterpart here. A pull
// with a very large expression leaves the event loop, and every arrival wakes it.
package filter
