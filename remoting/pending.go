package remoting

import "sync"

// Pending is an answer that is sent after its handler has returned: a long poll, a
// send that waits for a flush, a relayed call. Fill Reply and call Send exactly once.
type Pending struct {
	Reply  Reply
	conn   Conn
	opaque int32
	oneway bool
	plan   *Plan

	ignoresRefusal bool

	observation observation

	// Buffers of queue and writeNow.
	head  []byte
	frame [][]byte
}

var pendings = sync.Pool{New: func() any { return new(Pending) }}

func newPending(ex *Exchange) *Pending {
	p := pendings.Get().(*Pending)
	p.conn = ex.Conn
	p.opaque = ex.Req.Opaque
	p.oneway = ex.Req.IsOneway()
	p.plan = ex.plan
	p.observation = ex.observation
	p.ignoresRefusal = ex.IgnoresErrors()
	if c, ok := p.conn.(awaiting); ok {
		c.Await(1)
	}
	return p
}

// IgnoresErrors reports whether the sender may take any response for a success. The Go client up to 2.1.2 does so with
// a send-back, and commits past the message. It also reads a rejected member list as an empty one, and gives up all its
// queues. A Pending therefore withholds SERVICE_NOT_AVAILABLE and SYSTEM_BUSY: after its timeout the client consumes the
// message again, or keeps its queues.
func (ex *Exchange) IgnoresErrors() bool {
	if (ex.Req.Code != ConsumerSendMsgBack && ex.Req.Code != GetConsumerListByGroup) || ex.Req.Language != LanguageGo {
		return false
	}
	return !IsOwnProxy(ex.Conn) // which uses the language of its gRPC client
}

// Refuse returns the result of a handler that cannot serve a request for now. It withholds an answer that
// would pass for a success.
func (ex *Exchange) Refuse(why *Error) error {
	if !ex.IgnoresErrors() {
		return why
	}
	p := ex.Defer()
	p.Reply.Fail(why)
	p.Send()
	return nil
}

// awaiting is a Conn that counts deferred replies, and stays open until the replies are sent.
type awaiting interface{ Await(more int64) }

// Conn returns the connection the request came from.
func (p *Pending) Conn() Conn { return p.conn }

// Send writes the reply and gives p back to its pool: p must not be used afterwards. A
// closed connection is not an error of the caller: the reply is dropped and its parts
// released.
func (p *Pending) Send() {
	if p.plan != nil && p.plan.holds.keep(p) {
		return
	}
	p.report()
	p.oneway = p.oneway || (p.ignoresRefusal && (p.Reply.Code == ServiceNotAvailable || p.Reply.Code == SystemBusy))
	switch {
	case p.plan != nil && p.plan.answer(p.conn, p.opaque, p.oneway, &p.Reply):
	case p.oneway || (p.conn.Closed() && !repliesWhenClosed(p.conn)):
		if p.Reply.Release != nil {
			p.Reply.Release()
		}
	case len(p.Reply.Parts) == 0 && p.Reply.Release == nil:
		// The connection reports and closes itself when it cannot take more.
		_ = p.queue()
	case p.writeNow():
		p.Reply.release()
	default:
		head := AppendReplyHead(nil, p.opaque, &p.Reply)
		parts, release := p.Reply.TakeParts()
		_ = p.conn.SendParts(head, parts, release)
	}
	if c, ok := p.conn.(awaiting); ok {
		c.Await(-1)
	}
	p.Reply.Reset()
	p.conn = nil
	p.plan = nil
	p.observation = observation{}
	pendings.Put(p)
}

// maxCopiedBody bounds the bodies that pass through a Pending's own buffer, bytes.
const maxCopiedBody = 4 << 10

// queue sends a reply without messages.
func (p *Pending) queue() error {
	c, ok := p.conn.(interface{ SendCopy(frame []byte) error })
	if !ok || len(p.Reply.Body) > maxCopiedBody {
		return p.conn.Send(AppendReplyHead(nil, p.opaque, &p.Reply))
	}
	p.head = AppendReplyHead(p.head[:0], p.opaque, &p.Reply)
	return c.SendCopy(p.head)
}

// maxWrittenNow bounds the parts that writeNow offers, bytes: the connection must copy what its socket does not take.
const maxWrittenNow = 64 << 10

func (r *Reply) partsLen() (n int) {
	for _, part := range r.Parts {
		n += len(part)
	}
	return n
}

// writeNow writes a reply with messages from this goroutine, if the connection can. Other replies come in groups, as
// after a flush, and the connection's queue joins them.
func (p *Pending) writeNow() bool {
	c, ok := p.conn.(interface{ WriteNow(frame [][]byte) bool })
	if !ok || p.Reply.partsLen() > maxWrittenNow {
		return false
	}
	p.head = AppendReplyHead(p.head[:0], p.opaque, &p.Reply)
	p.frame = append(append(p.frame[:0], p.head), p.Reply.Parts...)
	defer clear(p.frame)
	return c.WriteNow(p.frame)
}

// report notifies the observer, if any.
func (p *Pending) report() {
	if p.observation.observer == nil {
		return
	}
	outcome := Answered
	switch {
	case p.oneway:
		outcome = Oneway
	case p.conn.Closed():
		outcome = Cancelled
	}
	p.observation.report(p.Reply.Code, p.observation.observer.NowMillis(), true, outcome)
}

// repliesWhenClosed reports whether conn wants a reply after its client has gone, to undo what the request did.
func repliesWhenClosed(conn Conn) bool {
	_, ok := conn.(interface{ RepliesWhenClosed() })
	return ok
}
