package server

// maxJoined is the size up to which SendCopy extends a queued buffer, bytes.
const maxJoined = 32 << 10

// SendCopy is Send for a frame whose buffer the caller reuses. The replies of a group commit share one pooled buffer,
// so they allocate nothing and leave in one piece.
func (c *conn) SendCopy(frame []byte) error {
	if c.join(frame) {
		return nil
	}
	buf := buffers.Get().(*buffer)
	return c.enqueue(item{head: append(buf.b[:0], frame...), pooled: buf})
}

// join appends a frame to the last queued one, if that can grow.
func (c *conn) join(frame []byte) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.queue) == 0 || c.dead.Load() || c.queued+len(frame) > c.server.opts.MaxOutbound {
		return false
	}
	last := &c.queue[len(c.queue)-1]
	if last.pooled == nil || len(last.parts) > 0 || len(last.head)+len(frame) > maxJoined {
		return false
	}
	if !c.replies.Add(len(frame)) {
		c.replies.Add(-len(frame))
		return false
	}
	last.head = append(last.head, frame...)
	last.counted += len(frame)
	c.queued += len(frame)
	return true
}
