package server

import (
	"bytes"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus/hooks/test"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestServe_OneByteAtATime_Answers(t *testing.T) {
	t.Parallel()
	c := dial(t, start(t, Options{}, testRoutes(nil)))
	frame := request(codeEcho, -7, 0, []byte("hello"))
	for i := range frame {
		c.send(frame[i : i+1])
	}
	got := c.mustReceive()
	require.True(t, got.Opaque == -7 && got.IsResponse() && string(got.Body) == "hello", got)
}

func TestServe_ManyFramesInOneWrite_AnswersAllInOrder(t *testing.T) {
	t.Parallel()
	c := dial(t, start(t, Options{}, testRoutes(nil)))
	var all []byte
	const n = 2000
	// Some parts are too large to be copied.
	body := func(i int32) string { return fmt.Sprintf("body %d%s", i, strings.Repeat("x", int(i%5)*copiedParts/2)) }
	for i := range int32(n) {
		code := int32(codeEcho)
		if i%3 == 0 {
			code = codeParts
		}
		all = append(all, request(code, i, 0, []byte(body(i)))...)
	}
	go c.send(all)
	for i := range int32(n) {
		got := c.mustReceive()
		require.True(t, got.Opaque == i && string(got.Body) == body(i), "reply %d: opaque %d, body of %d bytes", i, got.Opaque, len(got.Body))
	}
}

func TestServe_LargeFrames_Echoed(t *testing.T) {
	t.Parallel()
	for _, code := range []int32{codeEcho, codeParts, codeWorker} {
		t.Run(fmt.Sprint(code), func(t *testing.T) {
			t.Parallel()
			var released atomic.Int32
			c := dial(t, start(t, Options{}, testRoutes(func() { released.Add(1) })))
			body := bytes.Repeat([]byte("0123456789abcdef"), 12<<20/16)
			go c.send(request(code, 1, 0, body))
			got := c.mustReceive()
			require.True(t, bytes.Equal(got.Body, body), "body of %d bytes differs", len(got.Body))
			if code != codeEcho {
				await.Until(t, "the parts are released", func() bool { return released.Load() == 1 })
			}
		})
	}
}

func TestServe_Oneway_NoReplyAndPartsReleased(t *testing.T) {
	t.Parallel()
	var released atomic.Int32
	c := dial(t, start(t, Options{}, testRoutes(func() { released.Add(1) })))
	for _, code := range []int32{codeEcho, codeParts, codeWorker, codePanic, 12345} {
		c.send(request(code, code, remoting.FlagOneway, []byte("x")))
	}
	await.Until(t, "both parts are released", func() bool { return released.Load() == 2 })
	require.Equal(t, c.call(codeEcho).Opaque, 1, "a oneway request was answered: opaque")
}

func TestServe_Answers(t *testing.T) {
	t.Parallel()
	s := start(t, Options{}, testRoutes(nil))
	for name, tc := range map[string]struct {
		code, want int32
		remark     string
	}{
		"unknown code":      {12345, remoting.RequestCodeNotSupported, " request type 12345 not supported"},
		"panicking handler": {codePanic, remoting.SystemError, "internal error, see the broker's log"},
		"deferred":          {codeDefer, remoting.Success, "later"},
	} {
		got := dial(t, s).call(tc.code)
		assert.True(t, got.Code == tc.want && got.Remark == tc.remark && got.Opaque == 1, "%s: got %+v", name, got)
	}
}

func TestServe_NotTheProtocol_ClosesWithoutAnswer(t *testing.T) {
	t.Parallel()
	s := start(t, Options{}, testRoutes(nil))
	for name, sent := range map[string][]byte{
		"length over 16 MiB":       append([]byte{1, 0, 0, 1, 0, 0, 0, 100}, make([]byte, 100)...),
		"length negative":          {0xff, 0xff, 0xff, 0xff, 0, 0, 0, 1},
		"header longer than frame": {0, 0, 0, 8, 0, 0, 1, 0xf4, '{', '}', ' ', ' '},
		"serialize type 2":         {0, 0, 0, 6, 2, 0, 0, 2, '{', '}'},
		"header not JSON":          append([]byte{0, 0, 0, 14, 0, 0, 0, 10}, "garbage!!!"...),
		"TLS":                      {0x16, 3, 1, 0, 0xc8, 1, 0, 0},
		"HTTP":                     []byte("GET / HTTP/1.1\r\nHost: x\r\n\r\n"),
	} {
		t.Run(name, func(t *testing.T) {
			c := dial(t, s)
			c.send(sent)
			c.mustEnd()
		})
	}
	t.Run("good, then garbage", func(t *testing.T) {
		c := dial(t, s)
		c.send(append(request(codeEcho, 3, 0, nil), 0xff, 0xff, 0xff, 0xff))
		require.Equal(t, c.mustReceive().Opaque, 3, "opaque")
		c.mustEnd()
	})
}

func TestServe_PoolFull_AnswersBusy(t *testing.T) {
	t.Parallel()
	const code = 1
	const admitted, sent = 2, 5 // one runs and one waits
	started, block := make(chan struct{}, sent), make(chan struct{})
	var opts Options
	opts.Pools[remoting.Admin] = Pool{Workers: 1, Queue: 1}
	c := dial(t, start(t, opts, []remoting.Route{{Code: code, Class: remoting.Admin, Handler: func(*remoting.Exchange) error {
		started <- struct{}{}
		<-block
		return nil
	}}}))
	c.send(request(code, 0, 0, nil))
	// Until the worker takes the first request, that request fills the queue.
	await.Receive(t, "the first request to run", started)
	for i := int32(1); i < sent; i++ {
		c.send(request(code, i, 0, nil))
	}
	for i := int32(admitted); i < sent; i++ {
		got := c.mustReceive()
		assert.True(t, got.Opaque == i && got.Code == remoting.SystemBusy && got.Remark == busyRemark, "got %+v, want SYSTEM_BUSY for request %d", got, i)
	}
	close(block)
	for i := range int32(admitted) {
		got := c.mustReceive()
		assert.True(t, got.Opaque == i && got.Code == remoting.Success, "got %+v, want SUCCESS for request %d", got, i)
	}
}

// metric returns the value of a gauge or counter. If it has several series, label is the value of its first label.
func metric(t *testing.T, registry *prometheus.Registry, name, label string) float64 {
	t.Helper()
	for _, family := range require.Value(registry.Gather())(t) {
		for _, m := range family.GetMetric() {
			if family.GetName() == name && (label == "" || m.GetLabel()[0].GetValue() == label) {
				return m.GetGauge().GetValue() + m.GetCounter().GetValue()
			}
		}
	}
	t.Fatalf("there is no metric %s with the label %q", name, label)
	return 0
}

func TestMetrics_CountConnectionsAndFrames(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	s := start(t, Options{Metrics: registry, Name: "a"}, testRoutes(nil))
	c := dial(t, s)
	c.send(append(request(codeEcho, 1, 0, nil), request(codeEcho, 2, 0, nil)...))
	c.mustReceive()
	c.mustReceive()
	assert.Equal(t, metric(t, registry, "wheelmq_connections", ""), 1, "connections")
	assert.Equal(t, metric(t, registry, "wheelmq_frames_total", ""), 2, "frames")
}

func TestListener_ThatHasFailedIsOpenedAgain(t *testing.T) {
	log, lines := test.NewNullLogger()
	s := start(t, Options{Log: log}, testRoutes(nil))
	old := dial(t, s)
	old.mustEcho(nil)
	s.mu.Lock()
	failed := s.listener
	s.mu.Unlock()
	require.NoError(t, failed.Close())
	await.Until(t, "the new listener", func() bool {
		last := lines.LastEntry()
		return last != nil && last.Message == "listening again"
	})
	old.mustEcho(nil)
	dial(t, s).mustEcho(nil)
}
