package remoting

// maxJoinedReplies is the size at which Replies begins another buffer, bytes.
const maxJoinedReplies = 16 << 10

// Replies sends deferred replies in order. Neighbours on one connection leave as one piece, so its event loop wakes
// once and finds them all. The zero value is ready for one goroutine.
type Replies struct {
	pending []*Pending
	frames  []byte
}

// Add takes over a Pending whose Reply is filled.
func (r *Replies) Add(p *Pending) { r.pending = append(r.pending, p) }

// Send has the effect of Pending.Send for all that were added.
func (r *Replies) Send() {
	for rest := r.pending; len(rest) > 0; {
		if c, ok := rest[0].conn.(copying); ok && rest[0].joinable() && !rest[0].conn.Closed() {
			rest = r.sendJoined(c, rest)
		} else {
			rest[0].Send()
			rest = rest[1:]
		}
	}
	clear(r.pending)
	r.pending = r.pending[:0]
}

// sendJoined sends the first reply with its neighbours, and returns the others.
func (r *Replies) sendJoined(c copying, list []*Pending) []*Pending {
	conn, n, now := list[0].conn, 0, int64(0)
	r.frames = r.frames[:0]
	for ; n < len(list) && list[n].conn == conn && list[n].joinable() && len(r.frames) < maxJoinedReplies; n++ {
		p := list[n]
		if observer := p.observation.observer; observer != nil {
			if now == 0 {
				now = observer.NowMillis()
			}
			p.observation.report(p.Reply.Code, now, true, Answered)
		}
		r.frames = AppendReplyHead(r.frames, p.opaque, &p.Reply)
		p.recycle()
	}
	// The connection reports and closes itself when it cannot take more.
	_ = c.SendCopy(r.frames)
	if c, ok := conn.(awaiting); ok {
		c.Await(int64(-n))
	}
	return list[n:]
}

// joinable reports whether the reply is a bare header that needs no special treatment.
func (p *Pending) joinable() bool {
	bare := len(p.Reply.Body) == 0 && len(p.Reply.Parts) == 0 && p.Reply.Release == nil
	return bare && p.plan == nil && !p.oneway && !p.ignoresRefusal
}
