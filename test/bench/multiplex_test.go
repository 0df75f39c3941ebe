package bench

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"net"
	"sync"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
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
}

// dialMultiplexer connects until close is called. A refused request fails the test.
func dialMultiplexer(t *testing.T, s subject) *multiplexer {
	nc := require.Value(net.Dial("tcp", s.broker))(t)
	m := &multiplexer{nc: nc, answered: make(map[int]func(header, body []byte))}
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
	m.opaque++
	m.answered[m.opaque] = answered
	m.frame = fmt.Appendf(m.frame[:0],
		`LENGTHS.{"code":%d,"extFields":{%s},"flag":0,"language":"JAVA","opaque":%d,"serializeTypeCurrentRPC":"JSON","version":513}`,
		code, fields, m.opaque)
	binary.BigEndian.PutUint32(m.frame[4:], uint32(len(m.frame)-8))
	m.frame = append(m.frame, body...)
	binary.BigEndian.PutUint32(m.frame, uint32(len(m.frame)-4))
	_, _ = m.nc.Write(m.frame) // the reader reports a broken connection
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
