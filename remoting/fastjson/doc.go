// Package fastjson (internal to WheelMQ) reads and writes the JSON dialect of Java's fastjson, which RocketMQ's clients
// and files use.
//
// The dialect has unquoted keys, objects as keys, single quotes, comments, optional commas and Java's number suffixes.
// Unmarshal also converts values to the type of their target: "5" and 5.0 to an integer, 1 and "true" to a boolean,
// any value to a string. A string field tagged `enum:"A,B"` accepts a Java enum's ordinals, which the C++ client sends.
package fastjson
