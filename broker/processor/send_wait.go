package processor

import (
	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// putWaiting runs a put whose reply waits for durability. The completion may run before put
// returns, so the reply is deferred first.
func (s *Send) putWaiting(ex *remoting.Exchange, st *sendState, put func() (store.PutResult, bool, error)) (waits bool) {
	p := ex.Defer()
	p.Reply.Ext.Fields(&s.texts.Load().head)
	st.pending, st.tally = p, nil // the reply may outlive the burst
	res, pending, err := put()
	if pending {
		return true
	}
	st.pending = nil
	if err != nil {
		s.opts.Stats.PutFailed()
		p.Reply.Fail(err)
	} else {
		st.reply(&p.Reply, res)
	}
	p.Send()
	return false
}

// PutDone implements store.Completion.
func (st *sendState) PutDone(res store.PutResult) {
	p := st.pending
	st.pending = nil
	if err := appender.Refusal(res); err != nil {
		st.send.opts.Stats.PutFailed()
		p.Reply.Fail(err)
	} else {
		st.reply(&p.Reply, res)
	}
	p.Send()
	st.send.states.Put(st)
}

// PutCommitted implements store.GroupCompletion.
func (st *sendState) PutCommitted(res store.PutResult) store.Answers {
	c := st.send.committed
	st.tally = &c.tally
	st.reply(&st.pending.Reply, res)
	c.replies.Add(st.pending)
	st.pending = nil
	c.send.states.Put(st)
	return c
}

// committedSends are the sends of one group commit, which are counted and answered together.
type committedSends struct {
	send    *Send
	tally   sendTally
	replies remoting.Replies
}

// Flush implements store.Answers.
func (c *committedSends) Flush() {
	c.send.flush(&c.tally)
	c.replies.Send()
}
