package relay

import (
	"bufio"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pires/go-proxyproto"
	"go.uber.org/goleak"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
)

func TestMain(m *testing.M) {
	answerTime, closeTime = await.Patience, await.Patience
	goleak.VerifyTestMain(m)
}

type lab struct {
	*testing.T
	relay  *Relay
	master atomic.Value
}

func newLab(t *testing.T) *lab {
	l := &lab{T: t}
	l.master.Store("")
	r, err := Listen("127.0.0.1:0", func() string { return l.master.Load().(string) }, testlog.Quiet())
	l.keep(r, err)
	l.relay = r
	return l
}

func (l *lab) keep(c io.Closer, err error) {
	l.Helper()
	require.NoError(l, err)
	l.Cleanup(func() { _ = c.Close() })
}

func (l *lab) elect() net.Listener {
	master, err := net.Listen("tcp", "127.0.0.1:0")
	l.keep(master, err)
	l.master.Store(master.Addr().String())
	return master
}

func (l *lab) send(text string) *net.TCPConn {
	client, err := net.Dial("tcp", l.relay.listener.Addr().String())
	l.keep(client, err)
	_, _ = io.WriteString(client, text)
	return client.(*net.TCPConn)
}

// connect returns both ends of a relayed connection, after a reply has passed.
func (l *lab) connect(master net.Listener) (client *net.TCPConn, accepted net.Conn) {
	client = l.send("\x00request")
	accepted, err := master.Accept()
	l.keep(accepted, err)
	require.Value(io.WriteString(accepted, "1"))(l)
	require.Value(client.Read(make([]byte, 1)))(l)
	return client, accepted
}

func TestRelay_MovesClientsToTheNextMaster(t *testing.T) {
	l := newLab(t)
	assert.False(t, l.relay.Usable(), "usable before any master")
	frozen := l.elect()
	stuck := l.send("\x00first")
	first, err := frozen.Accept()
	l.keep(first, err)
	_, err = first.Read(make([]byte, 1)) // a relay that is still dialling would go on to the next master
	require.NoError(t, err)
	next := l.elect()
	require.Value(io.ReadAll(stuck))(t)
	require.Value(stuck.Write(make([]byte, 16<<20)))(t) // more than the sockets hold, and no reset comes

	client := l.send("\x00second")
	_ = client.CloseWrite()
	conn, err := next.Accept()
	l.keep(conn, err)
	in := bufio.NewReader(conn)
	header, err := proxyproto.Read(in)
	if rest, _ := io.ReadAll(in); err != nil || header.SourceAddr.String() != client.LocalAddr().String() || string(rest) != "\x00second" {
		t.Fatalf("the master read %+v %q, %v", header, rest, err)
	}
	l.master.Store("")
	time.Sleep(3 * pollInterval)
	_, _ = io.WriteString(conn, "answer")
	_ = conn.Close()
	got, _ := io.ReadAll(client)
	assert.Equal(t, string(got), "answer", "after a lost registration the client read")
}

func TestRelay_PassesOnRepliesWhileItStops(t *testing.T) {
	l := newLab(t)
	client, conn := l.connect(l.elect())
	closed := await.Go(l.relay.Close)
	require.Value(client.Write(make([]byte, 64<<20)))(t) // the master reads no more, so the relay must drop this
	require.Value(io.WriteString(conn, "2"))(t)
	require.NoError(t, conn.(*net.TCPConn).CloseWrite())
	assert.Equal(t, string(require.Value(io.ReadAll(client))(t)), "2", "the last reply")
	require.NoError(t, errors.Join(client.Close(), <-closed))
}

func TestRelay_LedToItself_ReportsIt(t *testing.T) {
	l := newLab(t)
	l.master.Store(l.relay.listener.Addr().String())
	await.Until(t, "the report", func() bool {
		_, _ = io.ReadAll(l.send("\x00"))
		return strings.Contains(l.relay.Health().Reason, "without a response")
	})
}

// After an orderly close, the kernel would retransmit unacknowledged requests until a partition ends. The former master would
// then run them after the requests that the client has sent since.
func TestRelay_ResetsItsConnectionsToAFormerMaster(t *testing.T) {
	l := newLab(t)
	_, conn := l.connect(l.elect())

	l.elect()
	_, err := io.ReadAll(conn)
	assert.True(t, err != nil, "the former master saw an orderly close")
}
