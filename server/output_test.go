package server

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func connected(t *testing.T, routes []remoting.Route) (*client, *conn) {
	s := start(t, Options{}, routes)
	c := dial(t, s)
	await.Until(t, "the connection", func() bool { return s.Connections() == 1 })
	return c, s.openConns()[0]
}

func TestWriteNow_FullSocket_RestComesFirst(t *testing.T) {
	c, conn := connected(t, testRoutes(nil))
	body := bytes.Repeat([]byte("0123456"), 2<<20)
	frame := request(codeEcho, 1, 0, body)
	require.True(t, conn.WriteNow([][]byte{frame[:100], frame[100:]}), "an idle connection refused the frame")
	clear(frame)
	small := [][]byte{request(codeEcho, 2, 0, nil)}
	assert.False(t, conn.WriteNow(small), "a frame was written into the middle of another")
	c.send(request(codeEcho, 3, 0, nil))
	assert.True(t, bytes.Equal(c.mustReceive().Body, body) && c.mustReceive().Opaque == 3, "the frames are damaged")
	conn.Close("the test ends")
	c.mustEnd()
	assert.False(t, conn.WriteNow(small), "a closed connection took a frame")
}

func TestWriteNow_BesideTheLoop_FramesNeverMix(t *testing.T) {
	const writers, each = 3, 100
	c, conn := connected(t, testRoutes(nil))
	bodyOf := func(n int32) []byte { return bytes.Repeat([]byte{byte(n)}, 1<<(n%19)) }
	var running sync.WaitGroup
	defer running.Wait()
	for w := range int32(writers) {
		running.Go(func() {
			for n := w * each; n < (w+1)*each; n++ {
				// A failure shows as a missing frame.
				if frame := request(codeEcho, n, 0, bodyOf(n)); w == 0 {
					_, _ = c.Write(frame)
				} else if !conn.WriteNow([][]byte{frame}) {
					_ = conn.Send(frame)
				}
			}
		})
	}
	var next [writers]int32
	for range writers * each {
		got := c.mustReceive()
		if got.Opaque%each != next[got.Opaque/each] || !bytes.Equal(got.Body, bodyOf(got.Opaque)) {
			t.Fatalf("frame %d is damaged or out of order", got.Opaque)
		}
		next[got.Opaque/each]++
	}
}

type burstCounter struct{ served, finished atomic.Int32 }

func (b *burstCounter) Finish() { b.finished.Store(b.served.Load()) }

func TestBurst_IsFinishedWithAndWithoutReplies(t *testing.T) {
	var b burstCounter
	c, _ := connected(t, []remoting.Route{{Code: codeEcho, Handler: func(ex *remoting.Exchange) error {
		b.served.Add(1)
		ex.FinishLater(&b)
		return nil
	}}})
	c.send(bytes.Repeat(request(codeEcho, 0, 0, nil), 10))
	for i := range int32(10) {
		c.mustReceive()
		require.True(t, b.finished.Load() > i, "reply %d left before its burst was finished", i)
	}
	c.send(append(request(codeEcho, 0, remoting.FlagOneway, nil), "not a frame"...))
	await.Until(t, "the end of a burst without replies", func() bool { return b.finished.Load() == 11 })
}

// TestUnsent has a client leave frames unread, and then read them.
func TestUnsent(t *testing.T) {
	const size, frames = 1 << 20, 16
	c, conn := connected(t, nil)
	assert.Equal(t, conn.Unsent(), 0, "bytes are unsent before anything was sent")
	for range frames {
		require.NoError(t, conn.Send(make([]byte, size)))
	}
	// The sockets take some of it.
	n := conn.Unsent()
	assert.True(t, n != 0 && n <= frames*size, "%d of %d bytes are unsent while nobody reads", n, frames*size)
	require.Value(io.CopyN(io.Discard, c.in, frames*size))(t)
	await.Until(t, "nothing is unsent after all was read", func() bool { return conn.Unsent() == 0 })
}

func TestSendCopy_JoinsOnlyItsOwnBuffers(t *testing.T) {
	t.Parallel()
	c := &conn{server: &Server{opts: Options{MaxOutbound: 1 << 20, Memory: smallBudget()}}, awake: true}
	require.NoError(t, c.openHoldings())
	reused := make([]byte, 1)
	sendCopy := func(b byte) error {
		reused[0] = b
		return c.SendCopy(reused)
	}
	withParts := item{head: []byte("e"), parts: [][]byte{[]byte("f")}, pooled: new(buffer)}
	err := errors.Join(sendCopy('a'), sendCopy('b'), c.Send([]byte("c")), sendCopy('d'), c.enqueue(withParts), sendCopy('g'))
	got := lists.Map(c.queue, func(it item) string { return string(it.head) + string(bytes.Join(it.parts, nil)) })
	want := []string{"ab", "c", "d", "ef", "g"}
	assert.True(t, err == nil && slices.Equal(got, want) && c.queued == 7, "queued %d bytes as %q (%v), want %q", c.queued, got, err, want)
}
