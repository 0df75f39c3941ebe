package remoting

import (
	"bytes"
	"cmp"
	"sync"
)

// A Holder is a request whose response can be held back: an Exchange that is not deferred yet, or a Pending.
type Holder interface {
	// HoldReply lets the handler continue, but keeps its response from the client until release is called. Call release
	// once, from any goroutine. A non-nil error replaces the response. With several holds, the last release sends it.
	HoldReply() (release func(error))
}

// HoldReply implements Holder.
func (ex *Exchange) HoldReply() (release func(error)) { return ex.Plan().addHold() }

// HoldReply implements Holder.
func (p *Pending) HoldReply() (release func(error)) {
	if p.plan == nil {
		p.plan = new(Plan)
	}
	return p.plan.addHold()
}

// holds counts what a response still waits for.
type holds struct {
	mu      sync.Mutex // guards the fields below
	count   int
	err     error
	waiting *Pending // nil until the response is ready
}

func (p *Plan) addHold() (release func(error)) {
	if p.holds == nil {
		p.holds = new(holds)
	}
	h := p.holds
	h.mu.Lock()
	defer h.mu.Unlock()
	h.count++
	return h.release
}

func (h *holds) release(err error) {
	h.mu.Lock()
	h.count--
	h.err = cmp.Or(h.err, err)
	ready, last := h.waiting, h.count == 0
	h.mu.Unlock()
	if ready != nil && last {
		ready.Send()
	}
}

// keep takes over a response that must wait, and reports true. Otherwise it applies the error of a release. h may be nil.
func (h *holds) keep(p *Pending) bool {
	if h == nil {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	r := &p.Reply
	if h.count > 0 {
		// The handler reuses its buffers as soon as Send returns.
		r.Body = bytes.Clone(r.Body)
		r.Parts, r.Release = r.TakeParts()
		h.waiting = p
		return true
	}
	if h.err != nil {
		r.release()
		r.Reset()
		r.Fail(h.err)
	}
	return false
}

// followPlan passes the response of a handler that has returned to the exchange's plan.
func (ex *Exchange) followPlan() {
	if ex.plan.holds == nil {
		ex.deferred = ex.plan.answer(ex.Conn, ex.Req.Opaque, ex.Req.IsOneway(), &ex.Reply)
		return
	}
	p := ex.Defer()
	p.Reply, ex.Reply = ex.Reply, p.Reply
	p.Send()
}
