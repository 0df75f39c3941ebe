package node_test

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/base/calllimit"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// keepSending calls send with rising numbers until stop is called, which returns the number of calls.
func keepSending(t *testing.T, send func(n int)) (stop func() int) {
	var stopped atomic.Bool
	sent := await.Go(func() (n int) {
		for ; !stopped.Load() && !t.Failed(); n++ {
			send(n)
			time.Sleep(2 * time.Millisecond)
		}
		return n
	})
	stop = sync.OnceValue(func() int {
		stopped.Store(true)
		return <-sent
	})
	t.Cleanup(func() { stop() })
	return stop
}

// pipeline sends numbered messages over one connection without waiting for responses, and without retries.
func (m *member) pipeline(fields func(n int) string) (stop func() int) {
	conn, ctx := dial(m.t, m.BrokerAddr()), await.Deadline(m.t)
	var responses sync.WaitGroup
	m.t.Cleanup(responses.Wait)
	window := make(chan struct{}, 256)
	stopSending := keepSending(m.t, func(n int) {
		var request remoting.Command
		frame := remoting.AppendRequest(nil, remoting.SendMessageV2, 0, 0, extOf(fields(n)), fmt.Append(nil, "n", n))
		assert.NoError(m.t, remoting.Decode(frame, &request))
		written := make(chan struct{})
		window <- struct{}{}
		responses.Go(func() {
			defer func() { <-window }()
			if reply, err := conn.Forward(ctx, &request, func() { close(written) }); assert.NoError(m.t, err) {
				assert.Equal(m.t, reply.Code, remoting.Success, reply.Remark)
			}
		})
		<-written
	})
	return func() int {
		defer responses.Wait()
		return stopSending()
	}
}

func (m *member) postMessage(int) {
	response, err := http.Post("http://"+m.HTTPAddr()+"/api/v1/topics/T/messages", "application/json", strings.NewReader(`{"body":"http"}`))
	if assert.NoError(m.t, err) {
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		assert.NoError(m.t, err)
		assert.Equal(m.t, response.StatusCode/100, 2, string(body))
	}
}

// The producers keep their first route, so their broker is in turn the old master, a bystander and the successor.
// The test is not parallel, because it raises the time for which sends are held.
func TestHandOver_FailsNoSendAndKeepsTheirOrder(t *testing.T) {
	calllimit.Raise(await.Request)
	defer calllimit.Raise(0)
	for name, start := range map[string]func(*testing.T) (a, b, c *member){
		"controller": func(t *testing.T) (a, b, c *member) {
			controller := startController(t, freeport.Addr(t)).ControllerAddr()
			a = joinAsMaster(t, controller)
			return a, a.addFollower(controller), a.addFollower(controller)
		},
		"no controller": func(t *testing.T) (a, b, c *member) {
			a = startMember(t, "totalReplicas=3")
			a.awaitWritable()
			return a, a.startFollower(1), a.startFollower(2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			a, b, c := start(t)
			a.send("first")
			stopPlain := a.pipeline(func(int) string { return sendFields("T") })
			stopKeyed := a.pipeline(func(n int) string { return withProperties("K", fmt.Sprint("WMQ_TIMER_KEY=k", n)) })
			stopHTTP := keepSending(t, a.postMessage)
			for _, next := range []*member{b, c, a} {
				await.Until(t, "the promotion", func() bool { return next.promote(false) == nil })
				for _, m := range []*member{a, b, c} {
					await.Until(t, "the new master", func() bool {
						return m == next || (m.status().MasterAddress == next.BrokerAddr() && len(next.status().Slaves) == 2)
					})
				}
			}
			stopHTTP()
			stopKeyed()
			sent := stopPlain()
			stored := slices.DeleteFunc(a.bodies(), func(body string) bool { return body[0] != 'n' })
			require.Equal(t, len(stored), sent)
			for n, body := range stored {
				require.Equal(t, body, fmt.Sprint("n", n))
			}
		})
	}
}
