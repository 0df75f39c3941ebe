//go:build !linux || race

package transport

import "net"

// Direct returns c. Only Linux has stable raw system calls, and the race detector needs package syscall to see that
// a write precedes its read.
func Direct(c net.Conn) net.Conn { return c }
