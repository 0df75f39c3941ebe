package server

import (
	"errors"
	"slices"
	"sync"
	"syscall"
	"time"
)

// maxVector is the number of slices the kernel takes in one writev.
const maxVector = 1024

// maxBacklog is how many bytes a client may leave unread before its further requests wait.
const maxBacklog = 1 << 20

// The pauses between attempts to write to a full socket. gnet does not tell when a socket has room again.
const (
	minWritePause = 250 * time.Microsecond
	maxWritePause = 100 * time.Millisecond
)

// output writes to a socket of the event loop. gnet would copy all that the socket does not take; the backlog keeps
// references to the mapped log instead.
type output struct {
	mu      sync.Mutex // held during every write; guards what follows
	fd      int
	open    bool   // fd is this connection's
	backlog []item // the frames that the socket has not taken whole
	sent    int    // bytes of backlog[0] that it has taken
	retry   *time.Timer
	stuck   time.Time // since when the socket has taken nothing of the backlog
	fetched time.Time // since when it waits for the disk
}

// closeOutput ends the use of the descriptor and drops the backlog.
func (c *conn) closeOutput() {
	c.output.mu.Lock()
	defer c.output.mu.Unlock()
	c.dropBacklog()
}

func (c *conn) dropBacklog() {
	o := &c.output
	for i := range o.backlog {
		c.done(&o.backlog[i])
	}
	o.open, o.backlog = false, nil
	c.buffered.Store(0)
	if o.retry != nil {
		o.retry.Stop()
	}
}

// behind reports whether the client must read before it is served again. Near the budget's end it must read all.
func (c *conn) behind() bool {
	unread := c.buffered.Load()
	return unread > maxBacklog || (unread > 0 && c.server.opts.Memory.Tight())
}

// WriteNow writes a frame without waking the event loop, and keeps no reference to it. It does not wait: if the socket
// is busy or other frames are due first, it does nothing and returns false.
func (c *conn) WriteNow(frame [][]byte) bool {
	o := &c.output
	if len(frame) > maxVector || !o.mu.TryLock() {
		return false
	}
	defer o.mu.Unlock()
	if !o.open || c.dead.Load() || c.unwritten.Load() > 0 || len(o.backlog) > 0 {
		return false
	}
	n, err := writev(o.fd, frame)
	if err != nil {
		return false // the loop's write waits for room or reports the error
	}
	c.touch()
	if n < partsLen(frame) {
		c.postpone(item{head: slices.Concat(after(frame, n)...)})
	}
	return true
}

// writeReplies writes the loop's buffer and the parts behind it. It calls release, which may be nil, once the parts
// are written or dropped.
func (c *conn) writeReplies(l *loop, parts [][]byte, release func()) {
	vector := append(append(l.vector[:0], l.out), parts...)
	defer func() {
		clear(vector)
		l.vector = vector[:0]
		c.done(&item{release: release})
	}()
	if c.stream != nil {
		defer c.replies.Add(-len(l.out))
		if !c.replies.Add(len(l.out)) {
			c.closeForMemory()
			return
		}
		c.writeSecured(vector...)
		return
	}
	o := &c.output
	o.mu.Lock()
	defer o.mu.Unlock()
	rest := vector
	for len(o.backlog) == 0 && len(rest) > 0 && o.open {
		chunk := rest[:min(len(rest), maxVector)]
		size, n := partsLen(chunk), c.writeSocket(chunk)
		rest = after(rest, n)
		if n < size {
			break
		}
	}
	switch {
	case len(rest) == 0 || !o.open:
	case release == nil: // nothing keeps the parts valid
		c.postpone(item{head: slices.Concat(rest...)})
	case len(rest) > len(parts):
		c.postpone(item{head: slices.Clone(rest[0]), parts: slices.Clone(parts), release: release})
		release = nil
	default:
		c.postpone(item{parts: slices.Clone(rest), release: release})
		release = nil
	}
}

// after returns what follows the first n bytes of vector. It changes the slice in which they end.
func after(vector [][]byte, n int) [][]byte {
	for len(vector) > 0 && n >= len(vector[0]) {
		n -= len(vector[0])
		vector = vector[1:]
	}
	if len(vector) > 0 {
		vector[0] = vector[0][n:]
	}
	return vector
}

// writeSocket returns the bytes that the socket took. A failure closes the connection. The caller holds output.mu.
func (c *conn) writeSocket(vector [][]byte) (n int) {
	var err error
	if len(vector) == 1 {
		n, err = write(c.output.fd, vector[0])
	} else {
		n, err = writev(c.output.fd, vector)
	}
	if err != nil && !errors.Is(err, syscall.EAGAIN) && !errors.Is(err, syscall.EINTR) {
		c.dropBacklog()
		c.close(causePeer, "write: "+err.Error())
	}
	return max(n, 0)
}

// postpone adds a frame that is not counted yet to the backlog. The caller holds output.mu.
func (c *conn) postpone(it item) {
	if !c.count(&it) {
		c.closeForMemory()
	}
	c.output.backlog = append(c.output.backlog, it)
	c.buffered.Add(int64(it.size()))
	if len(c.output.backlog) == 1 {
		c.output.stuck = time.Time{}
		c.retryLater()
	}
}

// writeItems writes the backlog and then the items, as far as the socket takes them.
func (c *conn) writeItems(l *loop, items []item) {
	o := &c.output
	o.mu.Lock()
	defer o.mu.Unlock()
	for i := range items {
		c.buffered.Add(int64(items[i].size()))
	}
	o.backlog = append(o.backlog, items...)
	clear(items)
	written := 0
	for full := false; !full && o.open && written < len(o.backlog); {
		written, full = c.writeBacklog(l, written)
	}
	if !o.open {
		c.dropBacklog()
		return
	}
	o.backlog = slices.Delete(o.backlog, 0, written)
	if len(o.backlog) > 0 {
		c.retryLater()
		return
	}
	o.stuck = time.Time{}
	if cap(o.backlog) > maxVector {
		o.backlog = nil
	}
}

// writeBacklog writes once, beginning with backlog[first]. It returns the first frame that is not written whole.
func (c *conn) writeBacklog(l *loop, first int) (next int, full bool) {
	o := &c.output
	vector := appendItems(l.vector[:0], o.backlog[first:min(len(o.backlog), first+maxVector)])
	chunk := after(vector, o.sent)
	chunk = o.inMemory(chunk[:min(len(chunk), maxVector)], o.backlog[first].postponed)
	size, n := partsLen(chunk), 0
	if size > 0 {
		n = c.writeSocket(chunk)
	}
	clear(vector)
	l.vector = vector[:0]
	if !o.open {
		return 0, true
	}
	if n > 0 {
		o.stuck = time.Time{}
		c.lastTick.Store(c.server.tick.Load())
	}
	c.buffered.Add(-int64(n))
	o.sent += n
	for next = first; next < len(o.backlog) && o.sent >= o.backlog[next].size(); next++ {
		o.sent -= o.backlog[next].size()
		c.done(&o.backlog[next])
	}
	return next, n < size || size == 0
}

func appendItems(vector [][]byte, items []item) [][]byte {
	for i := range items {
		vector = append(append(vector, items[i].head), items[i].parts...)
	}
	return vector
}

// retryLater has the loop write the backlog again, the later the longer the socket has been full. It closes the
// connection of a client that has left too much unread; a single frame may be larger than that bound.
func (c *conn) retryLater() {
	o := &c.output
	if len(o.backlog) > 1 && c.buffered.Load() > int64(c.server.opts.MaxOutbound) {
		c.close(causeSlow, "outbound bound exceeded")
	}
	if o.stuck.IsZero() {
		o.stuck = time.Now()
	}
	o.stampBacklog()
	pause := min(max(time.Since(o.stuck)/2, minWritePause), maxWritePause)
	if o.retry == nil {
		o.retry = time.AfterFunc(pause, c.wake)
	} else {
		o.retry.Reset(pause)
	}
}
