package client

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/wheelmq/wheelmq/internal/base/oserror"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var deadline = await.Patience

// pipe returns a Conn and the server's end of it.
func pipe(t *testing.T) (*Conn, net.Conn) {
	t.Helper()
	l := require.Value(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer l.Close()
	c := require.Value(Dial(context.Background(), l.Addr().String()))(t)
	peer := require.Value(l.Accept())(t)
	t.Cleanup(func() { _ = c.Close(); _ = peer.Close() })
	_ = peer.SetDeadline(time.Now().Add(deadline))
	return c, peer
}

type result struct {
	cmd *remoting.Command
	err error
}

func call(ctx context.Context, c *Conn, body string) chan result {
	done := make(chan result, 1)
	go func() {
		cmd, err := c.Call(ctx, 105, nil, []byte(body))
		done <- result{cmd, err}
	}()
	return done
}

func answer(t *testing.T, peer net.Conn, code, opaque, flag int32, body []byte) {
	t.Helper()
	require.Value(peer.Write(remoting.AppendCommand(nil, &remoting.Command{Code: code, Opaque: opaque, Flag: flag, Body: body})))(t)
}

func TestCall_AnswersOutOfOrder_MatchedByOpaque(t *testing.T) {
	t.Parallel()
	c, peer := pipe(t)
	first := call(context.Background(), c, "1")
	one := require.Value(readFrame(peer))(t)
	second := call(context.Background(), c, "2")
	two := require.Value(readFrame(peer))(t)
	answer(t, peer, 40, 99, 0, nil)                    // a push
	answer(t, peer, 0, 99, remoting.FlagResponse, nil) // an unknown opaque
	answer(t, peer, 0, two.Opaque, remoting.FlagResponse, two.Body)
	answer(t, peer, 17, one.Opaque, remoting.FlagResponse, nil)
	got := <-second
	assert.True(t, got.err == nil && string(got.cmd.Body) == "2", "second: %+v", got)
	var refused *remoting.Error
	if got := <-first; !errors.As(got.err, &refused) || refused.Code != 17 {
		t.Errorf("first: %+v", got)
	}
}

func TestCall_Fails(t *testing.T) {
	t.Parallel()
	cases := []struct {
		name string
		do   func(c *Conn, peer net.Conn, cancel func())
		want error
	}{
		{"context ends", func(_ *Conn, _ net.Conn, cancel func()) { cancel() }, context.Canceled},
		{"peer closes", func(_ *Conn, peer net.Conn, _ func()) { _ = peer.Close() }, io.EOF},
		{"closed by us", func(c *Conn, _ net.Conn, _ func()) { _ = c.Close() }, ErrClosed},
		{"not a frame", func(_ *Conn, peer net.Conn, _ func()) { _, _ = peer.Write([]byte{0, 0, 0, 6, 0, 0, 0, 2, '{', 'x'}) }, remoting.ErrFrame},
	}
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			c, peer := pipe(t)
			ctx, cancel := context.WithTimeout(context.Background(), deadline)
			defer cancel()
			done := call(ctx, c, "")
			_, err := readFrame(peer)
			require.NoError(t, err)
			tc.do(c, peer, cancel)
			got := <-done
			assert.ErrorIs(t, got.err, tc.want)
		})
	}
}

func TestDone_PeerCloses_ToldWithoutACall(t *testing.T) {
	t.Parallel()
	c, peer := pipe(t)
	require.NoError(t, c.Err())
	_ = peer.Close()
	await.Receive(t, "the end is told", c.Done())
	assert.ErrorIs(t, c.Err(), io.EOF)
}

func TestCall_PeerClosesAfterItsAnswer_Answered(t *testing.T) {
	t.Parallel()
	for range 50 {
		c, peer := pipe(t)
		done := call(context.Background(), c, "")
		req := require.Value(readFrame(peer))(t)
		answer(t, peer, 0, req.Opaque, remoting.FlagResponse, []byte("last"))
		_ = peer.Close()
		got := <-done
		require.True(t, got.err == nil && string(got.cmd.Body) == "last", got)
	}
}

func TestReadFrame_TakesATableLargerThanARequest(t *testing.T) {
	table := make([]byte, remoting.MaxFrameLength+1)
	got, err := readFrame(bytes.NewReader(remoting.AppendCommand(nil, &remoting.Command{Body: table})))
	require.True(t, err == nil && len(got.Body) == len(table), "the large frame is not read: %v", err)
	for _, other := range []string{"HTTP/1.1 400", "\x15\x03\x01\x00\x02"} {
		_, err := readFrame(strings.NewReader(other))
		assert.ErrorContains(t, err, "a frame of", "%q passes for a length", other)
	}
}

func TestClose_ResetsOnlyAfterATimeout(t *testing.T) {
	t.Parallel()
	for _, timedOut := range []bool{false, true} {
		c, server := pipe(t)
		if timedOut {
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
			_, _ = c.Call(ctx, remoting.RegisterBroker, nil, nil)
			cancel()
		}
		_ = c.Close()
		_, err := io.ReadAll(server)
		assert.Equal(t, oserror.Is(err, syscall.ECONNRESET), timedOut, "timed out %v: the server reads until %v", timedOut, err)
	}
}
