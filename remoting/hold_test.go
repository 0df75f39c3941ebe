package remoting_test

import (
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

type heldConn struct {
	remoting.Conn
	frames [][]byte
	closed bool
}

func (c *heldConn) Closed() bool { return c.closed }

func (c *heldConn) Send(frame []byte) error {
	c.frames = append(c.frames, frame)
	return nil
}

func (c *heldConn) SendParts(head []byte, parts [][]byte, release func()) error {
	defer release()
	return c.Send(append(head, slices.Concat(parts...)...))
}

func TestHoldReply(t *testing.T) {
	for name, c := range map[string]struct {
		deferred, closed bool
		err              error
		code             int32
		body             string
	}{
		"an immediate response waits for the last release": {body: "body part"},
		"a deferred response waits too":                    {deferred: true, body: "body part"},
		"an error replaces the response":                   {err: remoting.Errorf(remoting.SystemBusy, "no"), code: remoting.SystemBusy},
		"a closed connection only frees the parts":         {closed: true},
	} {
		t.Run(name, func(t *testing.T) {
			var first, second func(error)
			body, freed := []byte("body"), 0
			handle := func(ex *remoting.Exchange) error {
				first = ex.HoldReply()
				reply, holder := &ex.Reply, remoting.Holder(ex)
				if c.deferred {
					pending := ex.Defer()
					defer pending.Send()
					reply, holder = &pending.Reply, pending
				}
				second = holder.HoldReply()
				*reply = remoting.Reply{Body: body, Parts: [][]byte{[]byte(" part")}, Release: func() { freed++ }}
				return nil
			}
			conn := &heldConn{closed: c.closed}
			ex := &remoting.Exchange{Conn: conn}
			remoting.NewRouter([]remoting.Route{{Handler: handle}}, remoting.RouterOptions{}).Serve(ex)
			require.True(t, ex.Deferred())
			clear(body)
			first(c.err)
			require.Len(t, conn.frames, 0)
			require.Equal(t, freed, 0)

			second(nil)
			assert.Equal(t, freed, 1)
			if c.closed {
				assert.Len(t, conn.frames, 0)
				return
			}
			require.Len(t, conn.frames, 1)
			var got remoting.Command
			require.NoError(t, remoting.Decode(conn.frames[0], &got))
			assert.Equal(t, got.Code, c.code)
			assert.Equal(t, string(got.Body), c.body)
		})
	}
}
