//go:build !race

package processor_test

import (
	"bytes"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// The race detector makes sync.Pool drop items, so it cannot run this test.
func TestSendsAndPulls_AllocateNothing(t *testing.T) {
	sends, pulls := newSendLab(t, false), newLab(t)
	pulls.putMany(40, "A", "body")
	props := properties("UNIQ_KEY", "7F00000100000000", "TAGS", "A", "KEYS", "k")
	item := append(append(make([]byte, 19), 1, 'x', 0, byte(len(props))), props...)
	pull := pulls.pullFields(0, ext{"subscription": "A"})
	for name, serve := range map[string]func(){
		"send": served(t, sends.routes, remoting.SendMessageV2, sendHeader("T", 0, props), []byte("x")),
		"spread send": served(t, sends.routes, remoting.SendMessageV2,
			sendHeader("T", 0, props+properties("TIMER_DELAY_SEC", "60", "WMQ_SPREAD", "10m")), []byte("x")),
		"batch": served(t, sends.routes, remoting.SendBatchMessage, sendHeader("T", 0, ""), bytes.Repeat(item, 10)),
		"pull":  served(t, pulls.routes, remoting.PullMessage, pull, nil),
	} {
		assert.Equal(t, testing.AllocsPerRun(2000, serve), 0, name)
	}
}

// idleSocket takes every reply at once.
type idleSocket struct {
	conn
	replies int
}

func (s *idleSocket) WriteNow([][]byte) bool {
	s.replies++
	return true
}

func TestHeldPull_AllocatesNothing(t *testing.T) {
	const runs = 2000
	l, socket := newLab(t), new(idleSocket)
	router := quietRouter(l.routes)
	var frames [][]byte
	for offset := range runs + 1 {
		cmd := remoting.Command{Code: remoting.PullMessage, Version: remoting.Version}
		setFields(&cmd, l.pullFields(int64(offset), ext{"sysFlag": "6", "suspendTimeoutMillis": "1000"}))
		frames = append(frames, remoting.AppendCommand(nil, &cmd))
	}
	record := message.Record{Topic: "T", Body: []byte("x"), BornHost: socket.RemoteAddr(), StoreHost: socket.LocalAddr(), Attended: true}
	var ex remoting.Exchange
	n := testing.AllocsPerRun(runs, func() {
		ex.Begin(socket)
		require.NoError(t, remoting.Decode(frames[socket.replies], &ex.Req))
		router.Serve(&ex)
		l.store.Put(&record, nil)
		l.polls.Attend()
	})
	assert.Equal(t, n, 0, "allocations")
	assert.Equal(t, socket.replies, runs+1)
}

// signallingSocket reports each reply.
type signallingSocket struct {
	conn
	replied chan struct{}
}

func (s *signallingSocket) WriteNow([][]byte) bool { return s.SendCopy(nil) == nil }

func (s *signallingSocket) SendCopy([]byte) error {
	s.replied <- struct{}{}
	return nil
}

// deferredAllocations counts the allocations of a request that is answered after cause has run.
func deferredAllocations(t *testing.T, routes []remoting.Route, code int32, header ext, cause func()) float64 {
	router := quietRouter(routes)
	socket := &signallingSocket{replied: make(chan struct{}, 1)}
	ex := remoting.Exchange{Req: remoting.Command{Code: code, Version: remoting.Version, Body: []byte("x")}}
	setFields(&ex.Req, header)
	return testing.AllocsPerRun(500, func() {
		ex.Begin(socket)
		if router.Serve(&ex); !ex.Deferred() {
			t.Fatalf("answered at once with %d %s", ex.Reply.Code, ex.Reply.Remark)
		}
		cause()
		<-socket.replied
	})
}

func TestHeldPop_AllocatesNothing(t *testing.T) {
	l := newPopLab(t)
	record := message.Record{Topic: "T", Body: []byte("x"), BornHost: new(conn).RemoteAddr(), StoreHost: new(conn).LocalAddr()}
	header := ext{
		"consumerGroup": "g", "topic": "T", "queueId": "-1", "maxMsgNums": "32", "invisibleTime": "60000",
		"pollTime": "1000", "bornTime": "0", "initMode": "0",
	}
	assert.AtMost(t, deferredAllocations(t, l.routes, remoting.PopMessage, header, func() { l.store.Put(&record, nil) }), 0)
}

func TestWaitingSend_AllocatesNothing(t *testing.T) {
	assert.AtMost(t, deferredAllocations(t, newSendLab(t, true).routes, remoting.SendMessageV2, sendHeader("T", 0, ""), func() {}), 0)
}
