package bench

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// firstOpaque has ten digits, so that a prepared frame's opaque can be counted up in
// place without changing the frame's length.
const firstOpaque = 1_000_000_000

// prepared is an encoded request whose opaque is rewritten for every send.
type prepared struct {
	tls      bool // send it over TLS
	frame    []byte
	opaqueAt int
	// patch, when not nil, makes the n-th frame differ from the others, in place.
	patch func(frame []byte, n int)
	// variants, if there are any, take the place of frame at random.
	variants []prepared
}

// prepare encodes a request with a JSON header.
func prepare(code int, ext map[string]string, body []byte) prepared {
	head := []byte(`{"code":` + strconv.Itoa(code) + `,"flag":0,"language":"JAVA","opaque":`)
	at := 8 + len(head)
	head = strconv.AppendInt(head, firstOpaque, 10)
	head = append(head, `,"serializeTypeCurrentRPC":"JSON","version":513,"extFields":{`...)
	for i, key := range slices.Sorted(maps.Keys(ext)) { // a client's order does not change
		if i > 0 {
			head = append(head, ',')
		}
		head = append(head, `"`+key+`":"`...)
		for _, c := range []byte(ext[key]) {
			// Properties are separated by control characters, which JSON escapes.
			if c < 0x20 {
				head = append(head, fmt.Sprintf(`\u%04x`, c)...)
				continue
			}
			head = append(head, c)
		}
		head = append(head, '"')
	}
	head = append(head, "}}"...)
	frame := binary.BigEndian.AppendUint32(nil, uint32(4+len(head)+len(body)))
	frame = binary.BigEndian.AppendUint32(frame, uint32(len(head)))
	frame = append(frame, head...)
	return prepared{frame: append(frame, body...), opaqueAt: at}
}

// prepareSend encodes a client's send. changed holds fields of the header that differ from a plain one's.
func prepareSend(topic string, queue int, body []byte, properties string, changed ...string) prepared {
	header := map[string]string{
		"a": "BenchProducer", "b": topic, "c": "TBW102", "d": "4", "e": strconv.Itoa(queue), "f": "0",
		"g": "1796000000000", "h": "0", "i": properties, "j": "0", "k": "false", "m": "false", "n": "broker-a",
	}
	for pair := range slices.Chunk(changed, 2) {
		header[pair[0]] = pair[1]
	}
	code := wire.SendMessageV2
	if header["m"] == "true" {
		code = wire.SendBatchMessage
	}
	return prepare(code, header, body)
}

// someID is the UNIQ_KEY of messages that need none of their own.
const someID = "7F0000010000000000000000000000000"

func filler(size int) []byte { return bytes.Repeat([]byte("x"), size) }

// counting makes the n-th frame carry n as eight hex digits behind each prefix.
func (p prepared) counting(prefixes ...string) prepared {
	places := lists.Map(prefixes, p.behind)
	p.patch = func(frame []byte, n int) {
		var counter [4]byte
		binary.BigEndian.PutUint32(counter[:], uint32(n))
		for _, at := range places {
			hex.Encode(frame[at:], counter[:])
		}
	}
	return p
}

// behind returns where a text ends in the frame.
func (p prepared) behind(text string) int { return bytes.Index(p.frame, []byte(text)) + len(text) }

// digits writes a number with leading zeros.
func digits(b []byte, n int64) {
	for i := len(b) - 1; i >= 0; i-- {
		b[i] = byte('0' + n%10)
		n /= 10
	}
}

// number writes the n-th opaque into a copy of the frame at the end of dst.
func (p prepared) number(dst []byte, n int) []byte {
	if len(p.variants) > 0 {
		p = p.variants[rand.IntN(len(p.variants))]
	}
	start := len(dst)
	dst = append(dst, p.frame...)
	digits(dst[start+p.opaqueAt:][:10], int64(firstOpaque+n))
	if p.patch != nil {
		p.patch(dst[start:], n)
	}
	return dst
}

// pipeline sends total copies of each connection's request, depth of them in flight, and returns how long it took until
// every reply had come. Each reply must have the code 0.
func pipeline(t *testing.T, addr string, requests []prepared, depth, total int) time.Duration {
	t.Helper()
	start := time.Now()
	together(t, len(requests), func(i int) error { return pipelineOne(addr, requests[i], depth, total) })
	return time.Since(start)
}

// flood is pipeline with a connection for each queue, among which it divides the messages.
func flood(t *testing.T, target *peer.Target, total int, request func(queue int) prepared) time.Duration {
	t.Helper()
	return pipeline(t, target.BrokerAddr, lists.Of(conns, request), depth, total/conns)
}

// together does n things at once, and ends the test if one of them fails.
func together(t *testing.T, n int, do func(i int) error) {
	t.Helper()
	var wg sync.WaitGroup
	errs := make([]error, n)
	for i := range n {
		wg.Go(func() { errs[i] = do(i) })
	}
	wg.Wait()
	require.NoError(t, errors.Join(errs...))
}

func pipelineOne(addr string, request prepared, depth, total int) error {
	nc, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	if request.tls {
		nc = tls.Client(nc, &tls.Config{InsecureSkipVerify: true})
	}
	defer nc.Close()
	var out []byte
	replies := newReplyCounter(nc)
	sent, done, room := 0, 0, depth
	for done < total {
		out = out[:0]
		for ; room > 0 && sent < total; room-- {
			out = request.number(out, sent)
			sent++
		}
		if len(out) > 0 {
			if _, err := nc.Write(out); err != nil {
				return err
			}
		}
		n, err := replies.next()
		if err != nil {
			return err
		}
		done, room = done+n, room+n
	}
	return nil
}

// replyCounter counts the complete frames of a stream.
type replyCounter struct {
	r    io.Reader
	buf  []byte
	have int
}

func newReplyCounter(r io.Reader) *replyCounter {
	return &replyCounter{r: r, buf: make([]byte, 256<<10)}
}

// okPrefix is how a JSON header with code 0 starts, from either server.
var okPrefix = []byte(`{"code":0,`)

// next reads once and returns the number of new replies. One with another code than 0 is an error.
func (c *replyCounter) next() (frames int, err error) {
	return c.each(func(frame []byte) error {
		if !bytes.HasPrefix(frame[8:], okPrefix) {
			return fmt.Errorf("refused: %q", frame[8:])
		}
		return nil
	})
}

// each reads once, and visits and counts the frames that are complete then.
func (c *replyCounter) each(visit func(frame []byte) error) (frames int, err error) {
	n, err := c.r.Read(c.buf[c.have:])
	rest := c.buf[:c.have+n]
	for frame := nextFrame(rest); frame != nil && err == nil; frame = nextFrame(rest) {
		err = visit(frame)
		frames++
		rest = rest[len(frame):]
	}
	c.have = copy(c.buf, rest)
	return frames, err
}
