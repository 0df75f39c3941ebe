package forward

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
	"github.com/wheelmq/wheelmq/remoting/signature"
	"github.com/wheelmq/wheelmq/server"
)

var key = signature.NewKey("the producer's secret")

// A broker is a master until it is given one. As a master it answers with the number of sends that it has seen.
type broker struct {
	*server.Server
	master atomic.Pointer[string]
	sends  int
}

func (b *broker) Changed() <-chan struct{} { return nil }
func (b *broker) Master() (string, bool)   { return *b.master.Load(), true }
func (b *broker) follow(master *broker)    { b.master.Store(new(master.Addr().String())) }

func (b *broker) Refusal() error {
	if b.master.Load() != nil {
		return errors.New("not the master")
	}
	return nil
}

func (b *broker) send(ex *remoting.Exchange) error {
	b.sends++
	ex.Reply.Remark = fmt.Sprintf("%d: %s, signed: %t", b.sends, ex.Req.Body, key.Verify(&ex.Req))
	return nil
}

func start(t *testing.T) *broker {
	b := new(broker)
	differences, _ := difference.NewSet("")
	f := New(b, client.Dialer{AccessKey: "inner", Key: signature.NewKey("a super user's")}, differences)
	router := remoting.NewRouter(f.Wrap([]remoting.Route{{Code: remoting.SendMessage, Does: remoting.Sends,
		Handler: b.send}}), remoting.RouterOptions{})
	var err error
	if b.Server, err = server.New(server.Options{Addr: "127.0.0.1:0", NumEventLoop: 1, Router: router}); err == nil {
		err = b.Start()
	}
	require.NoError(t, err)
	t.Cleanup(func() { b.Abort(); f.Close() })
	return b
}

func TestForward(t *testing.T) {
	slave, first, second := start(t), start(t), start(t)
	ctx, cancel := await.Context()
	defer cancel()
	conn := rig.Made(client.Dialer{AccessKey: "producer", Key: key}.Dial(ctx, slave.Addr().String()))
	defer conn.Close()
	var ext remoting.ExtWriter
	ext.String("properties", "KEYS\x01\"é\"\x02")
	expect := func(code int32, remark string) {
		t.Helper()
		reply, err := conn.Exchange(ctx, remoting.SendMessage, &ext, []byte("last"))
		if err != nil || reply.Code != code || !strings.Contains(reply.Remark, remark) {
			t.Fatalf("got %+v, %v; want %d %q", reply, err, code, remark)
		}
	}

	slave.follow(first)
	for range 200 {
		require.NoError(t, conn.Notify(ctx, remoting.SendMessage, &ext, []byte("earlier")))
	}
	expect(remoting.Success, "201: last, signed: true")
	slave.follow(second)
	expect(remoting.Success, "1: last")
	second.follow(slave)
	expect(remoting.ServiceNotAvailable, "not the master")
	first.Abort()
	slave.follow(first)
	expect(remoting.ServiceNotAvailable, "cannot reach its master")
}
