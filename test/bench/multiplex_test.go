package bench

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net"
	"sync"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/wire"
)

// A multiplexer is a connection with many requests in flight, as a client's is.
type multiplexer struct {
	nc      net.Conn
	reading sync.WaitGroup

	mu       sync.Mutex // guards the fields below
	opaque   int
	answered map[int]func(header, body []byte)
	frame    []byte
	closed   bool
	signer   *signer // nil unless the server is secured
}

// dialMultiplexer connects until close is called. A refused request fails the test.
func dialMultiplexer(t *testing.T, s subject) *multiplexer {
	nc := require.Value(net.Dial("tcp", s.broker))(t)
	m := &multiplexer{nc: nc, answered: make(map[int]func(header, body []byte))}
	if s.secured {
		m.nc, m.signer = tls.Client(nc, clientTLS), newSigner()
	}
	m.reading.Go(func() {
		err := m.read()
		m.mu.Lock()
		defer m.mu.Unlock()
		assert.True(t, m.closed, "%s: %v", s.kind, err)
	})
	return m
}

// request writes a frame with the members of extFields. The connection's goroutine calls answered.
func (m *multiplexer) request(code int, fields, body []byte, answered func(header, body []byte)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.frame = m.appendRequest(m.frame[:0], code, fields, body, answered)
	_, _ = m.nc.Write(m.frame) // the reader reports a broken connection
}

// requestAndProbe writes a cheap request behind another one. Its answer shows that the server has taken the first.
func (m *multiplexer) requestAndProbe(code int, fields []byte, answered func(header, body []byte)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.frame = m.appendRequest(m.frame[:0], code, fields, nil, answered)
	m.frame = m.appendRequest(m.frame, wire.GetMaxOffset, []byte(`"topic":"TBW102","queueId":"0"`), nil, answered)
	_, _ = m.nc.Write(m.frame)
}

func (m *multiplexer) appendRequest(dst []byte, code int, fields, body []byte, answered func(header, body []byte)) []byte {
	m.opaque++
	m.answered[m.opaque] = answered
	if m.signer != nil {
		fields = m.signer.sign(fields, body)
	}
	start := len(dst)
	dst = fmt.Appendf(dst,
		`LENGTHS.{"code":%d,"extFields":{%s},"flag":0,"language":"JAVA","opaque":%d,"serializeTypeCurrentRPC":"JSON","version":513}`,
		code, fields, m.opaque)
	return seal(dst, start, body)
}

func (m *multiplexer) read() error {
	in := bufio.NewReaderSize(m.nc, 1<<20)
	for {
		header, body, err := nextReply(in)
		if err != nil {
			return err
		}
		opaque := numberAfter(header, `opaque":`)
		m.mu.Lock()
		answered := m.answered[opaque]
		delete(m.answered, opaque)
		m.mu.Unlock()
		answered(header, body)
	}
}

func (m *multiplexer) close() {
	m.mu.Lock()
	m.closed = true
	m.mu.Unlock()
	_ = m.nc.Close()
	m.reading.Wait()
}
