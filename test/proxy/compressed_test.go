package proxy

import (
	"bytes"
	"compress/zlib"
	"io"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/proxy/clients"
	"github.com/wheelmq/wheelmq/test/wire"
)

// compressed: what a remoting producer has compressed arrives as it was written.
func compressed(s *stage) {
	if s.lab.proxy == peer.Real {
		s.Skip("RocketMQ's proxy labels every format GZIP")
	}
	s.setUp("NORMAL")
	c, producer := s.simple(), s.broker()
	s.receiveNone(c, time.Millisecond)
	var packed bytes.Buffer
	zstdWriter := require.Value(zstd.NewWriter(&packed))(s)
	var bodies []string
	for sysFlag, w := range map[int]io.WriteCloser{0x301: zlib.NewWriter(&packed), 0x101: lz4.NewWriter(&packed), 0x201: zstdWriter} {
		body := strings.Repeat("order ", 1000+sysFlag)
		packed.Reset()
		require.Value(io.WriteString(w, body))(s)
		require.NoError(s, w.Close())
		producer.MustSend(s.T, wire.Send{Topic: s.topic, SysFlag: sysFlag, Body: packed.Bytes()})
		bodies = append(bodies, body)
	}
	received := s.receiveAll(c, len(bodies), time.Minute)
	for _, body := range bodies {
		_, ok := received[body]
		assert.True(s, ok, "the body of %d bytes is missing", len(body))
	}
}

// named: a DELAY topic takes a cancel and a cron line, which have no delivery time.
func named(s *stage) {
	if s.lab.proxy == peer.Real || s.lab.broker == peer.Real {
		s.Skip("RocketMQ has no named timers")
	}
	s.setUp("DELAY")
	p, c := s.producer(), s.simple()
	s.send(p, clients.Message{Body: "-", Properties: map[string]string{"WMQ_TIMER_KEY": "k", "WMQ_TIMER_CANCEL": "true"}},
		clients.Message{Body: "run", Properties: map[string]string{"WMQ_REPEAT": "quartz: * * * * * ?", "WMQ_REPEAT_TIMES": "1"}})
	m := s.receiveAll(c, 1, time.Minute)["run"]
	assert.Equal(s, m.Properties["WMQ_TIMER_RUN"], "1", "received %+v", m)
	_, err := s.try(&clients.Command{Op: clients.Send, Client: p, Message: &clients.Message{Topic: s.topic, Body: "m"}})
	assert.Error(s, err, "a topic of delayed messages takes an ordinary one")
}
