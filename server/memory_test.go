package server

import (
	"bytes"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/wheelmq/wheelmq/internal/base/memory"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/remoting"
)

// smallBudget has 64 MiB. Without a limit it ignores the heap, which other tests fill.
func smallBudget() *memory.Budget { return memory.New(memory.Limit{}, testlog.Quiet()) }

func (c *client) mustRefuse(opaque, code int32, words string) {
	c.t.Helper()
	if got := c.mustReceive(); got.Opaque != opaque || got.Code != code || !strings.Contains(got.Remark, words) {
		c.t.Fatalf("got opaque %d, code %d, %q; want %d, %d, %q", got.Opaque, got.Code, got.Remark, opaque, code, words)
	}
}

func (c *client) mustEcho(body []byte) {
	c.t.Helper()
	c.send(request(codeEcho, 99, 0, body))
	if got := c.mustReceive(); got.Opaque != 99 || !bytes.Equal(got.Body, body) {
		c.t.Fatalf("the echo has opaque %d, code %d and %d bytes: %s", got.Opaque, got.Code, len(got.Body), got.Remark)
	}
}

func TestOversizedRequest_IsAnsweredAndTheConnectionStays(t *testing.T) {
	t.Parallel()
	var manyFields remoting.ExtWriter
	for i := range 2000 {
		manyFields.Bytes(strconv.Itoa(i), []byte("v"))
	}
	list := func(n int) []byte { return []byte(`{"mqSet":[` + strings.Repeat("{},", n) + `{}]}`) }
	c := dial(t, start(t, Options{Memory: smallBudget()}, testRoutes(nil)))
	for _, tc := range []struct {
		frame []byte
		code  int32
		words string
	}{
		{request(remoting.SendMessageV2, 7, 0, make([]byte, 17<<20)), remoting.MessageIllegal, "the limit of a frame is 16777216"},
		{remoting.AppendRequest(nil, codeEcho, 7, 0, &manyFields, nil), remoting.SystemError, "more than 1024 extFields"},
		{request(remoting.LockBatchMQ, 7, 0, list(250_000)), remoting.SystemError, "the limit is 250000"},
		{request(codeWorker, 7, 0, list(2_000_000)), remoting.SystemError, "the limit is 2000000"},
		{request(codeWorker, 7, 0, list(500_000)), remoting.SystemError, "more than the memory budget of 64 MiB"},
		{request(remoting.SendMessageV2, 7, 0, list(500_000)), remoting.RequestCodeNotSupported, ""}, // a message is not decoded
	} {
		c.send(tc.frame)
		c.mustRefuse(7, tc.code, tc.words)
		c.mustEcho([]byte("still served"))
	}
}

func TestFrames_CutAnywhere_AreServedOrRefusedInOrder(t *testing.T) {
	t.Parallel()
	const maxFrame, frames = 200_000, 300
	rnd := rand.New(rand.NewPCG(31, 1))
	c := dial(t, start(t, Options{MaxFrame: maxFrame}, testRoutes(nil)))
	var bodies [][]byte
	var stream []byte
	for i := range int32(frames) {
		bodies = append(bodies, bytes.Repeat([]byte{byte(i)}, 1<<rnd.IntN(19)+rnd.IntN(100)))
		stream = append(stream, request(codeEcho, i, 0, bodies[i])...)
	}
	for len(stream) > 0 { // without reading, so that requests also wait for their client
		n := min(len(stream), 1+rnd.IntN(1<<rnd.IntN(17)))
		c.send(stream[:n])
		stream = stream[n:]
	}
	for i, body := range bodies {
		if len(body) > maxFrame {
			c.mustRefuse(int32(i), remoting.SystemError, "the limit of a frame")
		} else if got := c.mustReceive(); got.Opaque != int32(i) || !bytes.Equal(got.Body, body) {
			t.Fatalf("frame %d is damaged or out of order", i)
		}
	}
}

func TestUnfinishedFrames_MakeRoomForASmallerRequest(t *testing.T) {
	t.Parallel()
	budget := smallBudget()
	s := start(t, Options{Memory: budget}, testRoutes(nil))
	frame, cut := request(codeDiscard, 7, 0, make([]byte, 15<<20)), 1<<20
	var hoarders []*client
	// Four buffers of 16 MiB fill the budget exactly. With a fifth, two frames could both be rejected and leave it with room.
	for range 4 {
		hoarders = append(hoarders, dial(t, s))
		hoarders[len(hoarders)-1].send(frame[:cut])
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(budget.Collectors()...)
	await.Until(t, "a full budget", func() bool {
		return metric(t, registry, "wheelmq_memory_used_bytes", string(memory.Reading)) == float64(budget.Size())
	})
	dial(t, s).mustEcho(make([]byte, 1<<20))
	refused := 0
	for _, c := range hoarders {
		c.send(frame[cut:])
		if got := c.mustReceive(); got.Code == remoting.SystemBusy && strings.Contains(got.Remark, "memory budget") {
			refused++
		}
		c.mustEcho(nil)
	}
	assert.True(t, refused != 0 && refused != len(hoarders), "%d of %d unfinished requests were refused", refused, len(hoarders))
}

func TestFrame_WithoutRoom_IsRejectedAndTheConnectionStays(t *testing.T) {
	t.Parallel()
	budget := smallBudget()
	c := dial(t, start(t, Options{Memory: budget}, testRoutes(nil)))
	// A request that is being served cannot be dropped to make room.
	served := budget.Holding(memory.Decoding, c.LocalAddr(), nil)
	require.True(t, served.Add(int(budget.Size())-1<<20), "the empty budget has no room")
	body := make([]byte, 2<<20)
	c.send(request(codeEcho, 7, 0, body))
	c.mustRefuse(7, remoting.SystemBusy, "memory budget")
	c.mustEcho([]byte("still served"))
	served.Close()
	c.mustEcho(body)
}

func TestStalledReader_IsServedOnlyAsItReads(t *testing.T) {
	t.Parallel()
	const requests = 40 // together beyond the budget and MaxOutbound
	mapped := bytes.Repeat([]byte("0123456"), 1<<20)
	var served, released, oneways atomic.Int64
	s := start(t, Options{Memory: smallBudget()}, []remoting.Route{
		{Code: codeParts, Handler: func(ex *remoting.Exchange) error {
			served.Add(1)
			ex.Reply.Parts = append(ex.Reply.Parts, mapped[:100], mapped[100:])
			ex.Reply.Release = func() { released.Add(1) }
			return nil
		}},
		{Code: codeDiscard, Handler: func(*remoting.Exchange) error {
			oneways.Add(1)
			return nil
		}},
	})
	pulls := append(bytes.Repeat(request(codeParts, 1, 0, nil), requests), request(codeDiscard, 2, remoting.FlagOneway, nil)...)
	c := dial(t, s)
	c.send(pulls)
	for i := range int64(requests) {
		require.True(t, bytes.Equal(c.mustReceive().Body, mapped), "reply %d is damaged", i)
		require.AtMost(t, served.Load()-i, requests/2, "the replies that the client has not read")
	}
	c.send(pulls)
	c.mustReceive()
	_ = c.Close()
	await.Until(t, "the oneway request of a client that has left", func() bool { return oneways.Load() == 2 })
	await.Until(t, "the release of all replies", func() bool { return released.Load() == served.Load() })
}

func TestOneway_IsServedBehindAReplyThatCannotBeWritten(t *testing.T) {
	t.Parallel()
	var served atomic.Int64
	s := start(t, Options{}, []remoting.Route{{Code: codeDiscard, Handler: func(ex *remoting.Exchange) error {
		ex.Conn.(*conn).close(causeServer, "a write has failed")
		served.Add(1)
		return nil
	}}})
	dial(t, s).send(append(request(codeDiscard, 1, 0, nil), request(codeDiscard, 2, remoting.FlagOneway, nil)...))
	await.Until(t, "the oneway request", func() bool { return served.Load() == 2 })
}
