package server

import (
	"slices"
	"sync"

	"golang.org/x/sys/unix"
)

// maxVector is the number of slices the kernel takes in one writev.
const maxVector = 1024

// output lets other goroutines write to a socket of the event loop while gnet holds no unwritten bytes for it.
type output struct {
	inLoop bool // loop: the loop holds mu

	mu   sync.Mutex // held during every write; guards what follows
	fd   int
	open bool   // fd is this connection's
	rest []byte // the end of a frame that WriteNow began; it precedes all other bytes
}

// close ends WriteNow's use of the descriptor. gnet reports a failed write from within that write.
func (o *output) close() {
	if !o.inLoop {
		o.mu.Lock()
		defer o.mu.Unlock()
	}
	o.open, o.rest = false, nil
}

// WriteNow writes a frame without waking the event loop, and keeps no reference to it. It does not wait: if the socket
// is busy or other frames are due first, it does nothing and returns false.
func (c *conn) WriteNow(frame [][]byte) bool {
	o := &c.output
	if len(frame) > maxVector || !o.mu.TryLock() {
		return false
	}
	defer o.mu.Unlock()
	if !o.open || c.dead.Load() || c.unwritten.Load() > 0 || c.buffered.Load() > 0 {
		return false
	}
	n, err := unix.Writev(o.fd, frame)
	if err != nil {
		return false // the loop's write waits for room or reports the error
	}
	c.touch()
	if n < partsLen(frame) {
		o.rest = slices.Concat(frame...)[n:]
		c.buffered.Store(int64(len(o.rest)))
		_ = c.enqueue(item{}) // makes the loop write; a closed connection needs no rest
	}
	return true
}

// writev writes or buffers all of vector, and closes the connection of a client that does not read. On failure gnet
// has closed the connection and OnClose has run; its descriptor may by then be another connection's.
func (c *conn) writev(vector [][]byte) {
	if c.stream != nil {
		c.writeSecured(vector...)
		return
	}
	o := &c.output
	o.mu.Lock()
	o.inLoop = true
	defer func() {
		o.inLoop = false
		o.mu.Unlock()
	}()
	if o.rest != nil {
		vector, o.rest = append([][]byte{o.rest}, vector...), nil
	}
	vector = slices.DeleteFunc(vector, func(b []byte) bool { return len(b) == 0 })
	for chunk := range slices.Chunk(vector, maxVector) {
		switch {
		case !o.open:
		case len(chunk) == 1:
			_, _ = c.raw.Write(chunk[0])
		default:
			_, _ = c.raw.Writev(chunk)
		}
	}
	if c.dead.Load() {
		return
	}
	held := c.raw.OutboundBuffered()
	c.buffered.Store(int64(held))
	if held > c.server.opts.MaxOutbound {
		c.close(causeSlow, "outbound bound exceeded")
	}
}
