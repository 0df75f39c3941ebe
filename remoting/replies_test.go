package remoting_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/remoting"
)

type copyingConn struct {
	conn
	awaited int64
}

func (c *copyingConn) SendCopy(frames []byte) error { return c.Send(bytes.Clone(frames)) }
func (c *copyingConn) Await(more int64)             { c.awaited += more }

// pieces returns the opaques of the replies in each write.
func (c *conn) pieces(t *testing.T) string {
	all := make([][]int32, len(c.frames))
	for i, rest := range c.frames {
		for len(rest) > 0 {
			var cmd remoting.Command
			size := 4 + binary.BigEndian.Uint32(rest)
			if err := remoting.Decode(rest[:size], &cmd); err != nil {
				t.Fatal(err)
			}
			all[i], rest = append(all[i], cmd.Opaque), rest[size:]
		}
	}
	return fmt.Sprint(all)
}

func TestReplies_JoinsNeighboursInOrder(t *testing.T) {
	t.Parallel()
	const oneway, large = 7, 9
	a, b, closed, plain := new(copyingConn), new(copyingConn), &copyingConn{conn: conn{closed: true}}, new(conn)
	var replies remoting.Replies
	for opaque, to := range []remoting.Conn{a, a, b, closed, plain, plain, a, a, a, a, a} {
		var ex remoting.Exchange
		ex.Begin(to)
		if ex.Req.Opaque = int32(opaque); opaque == oneway {
			ex.Req.Flag = remoting.FlagOneway
		}
		p := ex.Defer()
		if opaque == large {
			p.Reply.Ext.String("msgId", strings.Repeat("0", 20_000))
		}
		replies.Add(p)
	}
	replies.Send()
	replies.Send()
	for c, want := range map[*conn]string{&a.conn: "[[0 1] [6] [8 9] [10]]", &b.conn: "[[2]]", &closed.conn: "[]", plain: "[[4] [5]]"} {
		if got := c.pieces(t); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if a.awaited != 0 || b.awaited != 0 || closed.awaited != 0 {
		t.Errorf("the connections still await %d, %d and %d replies", a.awaited, b.awaited, closed.awaited)
	}
}
