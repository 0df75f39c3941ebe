package processor

import (
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// store serves a reply as a send, so that the reply meets the same checks, keys and homes. A reply begins no transaction.
func (st *replyState) store(ex *remoting.Exchange, h remoting.SendMessageRequest) {
	s := st.reply.Send
	props := message.PropertyRemove(nil, h.Properties, message.PropertyTransactionPrepared)
	h.Properties = s.markUnverified(ex, st.topic, props)
	h.SysFlag &^= message.SysFlagTransactionMask
	var fields remoting.ExtWriter
	h.EncodeV2(&fields)

	var send remoting.Exchange
	conn := replyConn{ex.Conn, st}
	send.Begin(conn)
	err := remoting.Decode(remoting.AppendRequest(nil, remoting.SendMessageV2, 0, 0, &fields, nil), &send.Req)
	if err == nil {
		send.Req.Body = ex.Req.Body
		err = s.serve(&send, stageCharged)
	}
	if send.Deferred() {
		return
	}
	if err != nil {
		send.Reply.Fail(err)
	}
	answer := send.Defer() // which waits for a topic that the send has created
	answer.Reply = send.Reply
	answer.Send()
}

// sent takes the answer of the send.
func (st *replyState) sent(frame []byte) {
	st.stored = new(remoting.Command)
	if err := remoting.Decode(frame, st.stored); err != nil {
		st.stored = &remoting.Command{Code: remoting.SystemError, Remark: err.Error()}
	}
	st.finish()
}

// replyConn is the connection of that send. It has the consumer's addresses, and keeps the answer within the broker.
type replyConn struct {
	remoting.Conn
	st *replyState
}

// ID implements remoting.Conn.
func (replyConn) ID() uint64 { return remoting.LocalConnID }

// Closed implements remoting.Conn.
func (replyConn) Closed() bool { return false }

// Send implements remoting.Conn.
func (c replyConn) Send(frame []byte) error {
	c.st.sent(frame)
	return nil
}
