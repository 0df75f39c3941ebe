//go:build !linux || race

package transport

import "net"

// DirectReadsAhead reports whether a reader of a Direct connection can do without a buffer of its own.
const DirectReadsAhead = false

// Direct returns c. Only Linux has stable raw system calls, and the race detector needs package syscall to see that
// a write precedes its read.
func Direct(c net.Conn) net.Conn { return c }
