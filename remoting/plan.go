package remoting

import "time"

// Plan intercepts the reply of an exchange, including a deferred one.
type Plan struct {
	// Decide, if set, is called once with the reply and may change it and the fields below. OnReply is called next,
	// even if the reply is dropped. Both also run for oneway requests and must not block.
	Decide, OnReply func(*Reply)
	// Rewrite, if set, is called before them. It lets a handler edit the reply of a router to which it delegates.
	Rewrite func(*Reply)

	Rule  string        // the fault rule, for logs
	Drop  bool          // no answer
	Close bool          // the connection is closed instead of an answer
	Delay time.Duration // real time to delay the reply, using After
	// After runs send once the delay is over, or never when the server stops. It must not block.
	After func(delay time.Duration, send func())
	// Awaited makes a stop wait for the delayed reply. After must then run send in any case.
	Awaited bool

	holds *holds // nil unless HoldReply was called
}

// answer applies the plan. If taken is true, the plan owns the reply with all parts, and the caller must send nothing.
func (p *Plan) answer(conn Conn, opaque int32, oneway bool, r *Reply) (taken bool) {
	if p.Rewrite != nil {
		p.Rewrite(r)
	}
	if p.Decide != nil {
		p.Decide(r)
	}
	if p.OnReply != nil {
		p.OnReply(r)
	}
	switch {
	case p.Close:
		r.release()
		conn.Close("closed by rule " + p.Rule)
		return true
	case p.Drop:
		r.release()
		return true
	case p.Delay > 0 && p.After != nil && !oneway:
		// Copy the parts so that they can be released now.
		frame := AppendReplyHead(nil, opaque, r)
		for _, part := range r.Parts {
			frame = append(frame, part...)
		}
		r.release()
		p.sendLater(conn, frame)
		return true
	}
	return false
}

func (p *Plan) sendLater(conn Conn, frame []byte) {
	stop, awaits := conn.(awaiting)
	awaits = awaits && p.Awaited
	if awaits {
		stop.Await(1)
	}
	p.After(p.Delay, func() {
		_ = conn.Send(frame) // a connection that is gone by then needs no answer
		if awaits {
			stop.Await(-1)
		}
	})
}

// release gives the parts back.
func (r *Reply) release() {
	r.Parts = r.Parts[:0]
	if release := r.Release; release != nil {
		r.Release = nil
		release()
	}
}
