//go:build linux

package abuse

import (
	"bytes"
	"compress/zlib"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/protobuf/proto"

	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// turn is how long one abuser keeps its connections.
const turn = 2500 * time.Millisecond

// An abuser ignores errors: being dropped is its due. Floods send little, because the kernel keeps what a server has
// not accepted yet.
var kinds = []struct {
	name string
	run  func(*abuser)
}{
	{"remoting: unfinished frames", func(a *abuser) {
		a.each(40, a.BrokerAddr, writing(head(wire.SendMessageV2, nil, 16<<20-1000), filler[:15<<20]))
	}},
	{"remoting: many small unfinished frames", func(a *abuser) {
		a.each(300, a.NameServerAddr, writing(head(wire.SendMessageV2, nil, 1<<20-1000), filler[:80<<10]))
	}},
	{"remoting: stalled readers", func(a *abuser) { a.each(40, a.BrokerAddr, writing(bytes.Repeat(pulls(), 4))) }},
	{"remoting: long frames", func(a *abuser) {
		a.each(4, a.BrokerAddr, writing(head(wire.SendMessageV2, nil, 2*len(filler)), filler, filler))
	}},
	{"remoting: long lists", func(a *abuser) { a.each(2, a.BrokerAddr, writing(longLists()...)) }},
	{"remoting: compressed registrations", func(a *abuser) { a.each(8, a.NameServerAddr, writing(registration())) }},
	{"remoting: connections", func(a *abuser) {
		a.each(900, a.BrokerAddr, writing(head(wire.SendMessageV2, nil, 1<<20), filler[:8<<10]))
	}},
	{"gRPC: unfinished requests", func(a *abuser) {
		a.each(6, a.GRPCAddr, calling(8, "SendMessage", 20<<20, filler[:15<<20]))
	}},
	{"gRPC: stalled readers", func(a *abuser) {
		request := grpcPull()
		a.each(10, a.GRPCAddr, calling(30, "PullMessage", len(request), request))
	}},
	{"gRPC: long lists", func(a *abuser) {
		request := bytes.Repeat([]byte{0x0a, 0}, 8<<20) // empty messages
		a.each(2, a.GRPCAddr, calling(1, "SendMessage", len(request), request))
	}},
	{"gRPC: streams", func(a *abuser) { a.each(4, a.GRPCAddr, calling(16_000, "SendMessage", 100, filler[:10])) }},
	{"gRPC: connections", func(a *abuser) { a.each(900, a.GRPCAddr, calling(3, "Telemetry", 100_000, filler[:5000])) }},
	{"HTTP: unfinished bodies", func(a *abuser) { a.each(80, a.HTTPAddr, writing(post(8<<20), filler[:7<<20])) }},
	{"HTTP: long lists", func(a *abuser) {
		body := list("ids", `""`, 8<<20-100)
		a.each(8, a.HTTPAddr, writing(post(len(body)), body))
	}},
	{"HTTP: connections", func(a *abuser) {
		a.each(500, a.HTTPAddr, writing([]byte("GET /metrics HTTP/1.1\r\nHost: localhost\r\nLong: "), filler[:30<<10]))
	}},
}

var filler = bytes.Repeat([]byte("x"), 16<<20)

type abuser struct {
	*peer.Target
	ctx context.Context
}

func runAbuser(ctx context.Context, server *peer.Target, kind func(*abuser)) {
	ctx, cancel := context.WithTimeout(ctx, turn)
	defer cancel()
	kind(&abuser{server, ctx})
}

// each uses n connections together and keeps them to the end of the turn.
func (a *abuser) each(n int, addr string, use func(net.Conn)) {
	var running sync.WaitGroup
	for range n {
		running.Go(func() {
			c, err := new(net.Dialer).DialContext(a.ctx, "tcp", addr)
			if err != nil {
				return
			}
			socket := c.(*net.TCPConn)
			// Small buffers and a reset spare the machine's memory and ports.
			_, _, _ = socket.SetReadBuffer(64<<10), socket.SetWriteBuffer(128<<10), socket.SetLinger(0)
			defer c.Close()
			context.AfterFunc(a.ctx, func() { _ = c.SetDeadline(time.Now()) })
			use(c)
			<-a.ctx.Done()
		})
	}
	running.Wait()
}

func writing(parts ...[]byte) func(net.Conn) {
	return func(c net.Conn) {
		for _, part := range parts {
			_, _ = c.Write(part)
		}
	}
}

// head returns a frame without its body.
func head(code int, ext map[string]string, bodyLength int) []byte {
	header, _ := json.Marshal(map[string]any{"code": code, "extFields": ext, "version": wire.Version})
	b := binary.BigEndian.AppendUint32(nil, uint32(4+len(header)+bodyLength))
	return append(binary.BigEndian.AppendUint32(b, uint32(len(header))), header...)
}

func pulls() (frames []byte) {
	for offset := range largeMessages {
		frames = append(frames, head(wire.PullMessage, map[string]string{
			"consumerGroup": "Stalled", "topic": largeTopic, "queueId": "0", "queueOffset": strconv.Itoa(offset), "maxMsgNums": "1",
			"sysFlag": "4", "commitOffset": "0", "suspendTimeoutMillis": "0", "subVersion": "0", "subscription": "*",
		}, 0)...)
	}
	return frames
}

// list returns a JSON object of about size bytes with one list.
func list(name, entry string, size int) []byte {
	return fmt.Appendf(nil, `{%q:[%s%s]}`, name, strings.Repeat(entry+",", size/(len(entry)+1)), entry)
}

// longLists are far beyond the limits, and just within them.
var longLists = sync.OnceValue(func() (parts [][]byte) {
	for _, size := range []int{700_000, 15 << 20} {
		for code, name := range map[int]string{34: "consumerDataSet", 41: "mqSet", 200151: "acks", 18: "topicConfigList"} {
			body := list(name, "{}", size)
			parts = append(parts, head(code, nil, len(body)), body)
		}
	}
	header := `{"code":310,"extFields":{` + strings.Repeat(`"":0,`, 3<<20) + `"":0}}`
	lengths := binary.BigEndian.AppendUint64(nil, uint64(4+len(header))<<32|uint64(len(header)))
	batch := bytes.Repeat(wire.Batch(wire.BatchItem{Body: []byte("x")}), 180_000)
	ext := wire.Send{Topic: largeTopic}.Header()
	ext["m"] = "true"
	return append(parts, lengths, []byte(header), head(320, ext, len(batch)), batch)
})

// registration inflates to 60 MiB.
var registration = sync.OnceValue(func() []byte {
	var body bytes.Buffer
	z, _ := zlib.NewWriterLevel(&body, zlib.BestSpeed)
	version := list("counter", "{}", 60<<20)
	_, _ = z.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(version))), version...))
	_ = z.Close()
	return append(head(103, map[string]string{
		"brokerName": "b", "brokerAddr": "127.0.0.1:1", "clusterName": "c", "haServerAddr": "127.0.0.1:1", "brokerId": "0", "compressed": "true",
	}, body.Len()), body.Bytes()...)
})

func post(length int) []byte {
	return fmt.Appendf(nil, "POST /admin/jobs HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n", length)
}

func grpcPull() []byte {
	request, _ := proto.Marshal(&v2.PullMessageRequest{
		Group: &v2.Resource{Name: "Stalled"}, BatchSize: 1,
		MessageQueue:     &v2.MessageQueue{Topic: &v2.Resource{Name: largeTopic}, Broker: &v2.Broker{Name: "broker-a"}},
		FilterExpression: &v2.FilterExpression{Type: v2.FilterType_TAG, Expression: "*"},
	})
	return request
}

// calling starts gRPC calls whose requests declare a length and have this data. It never widens a window, so it
// gets 64 KiB of the responses.
func calling(calls int, method string, length int, data []byte) func(net.Conn) {
	return func(c net.Conn) {
		go func() { _, _ = io.Copy(io.Discard, c) }()
		_, _ = io.WriteString(c, http2.ClientPreface)
		framer := http2.NewFramer(c, nil)
		err := framer.WriteSettings()
		for i := 0; i < calls && err == nil; i++ {
			stream := uint32(2*i + 1)
			_ = framer.WriteHeaders(http2.HeadersFrameParam{
				StreamID: stream, EndHeaders: true, BlockFragment: callHeader(method, fmt.Sprint("abuser", i%50)),
			})
			err = framer.WriteData(stream, false, binary.BigEndian.AppendUint32([]byte{0}, uint32(length)))
			if len(data) > 1<<20 {
				time.Sleep(50 * time.Millisecond) // for the server to widen its window
			}
			for rest := data; len(rest) > 0 && err == nil; {
				n := min(len(rest), 16<<10)
				err = framer.WriteData(stream, n == len(rest) && len(data) == length, rest[:n])
				rest = rest[n:]
			}
		}
	}
}

func callHeader(method, client string) []byte {
	var block bytes.Buffer
	encoder := hpack.NewEncoder(&block)
	for _, field := range [][2]string{
		{":method", "POST"}, {":scheme", "http"}, {":path", "/apache.rocketmq.v2.MessagingService/" + method}, {":authority", "localhost"},
		{"content-type", "application/grpc"}, {"x-mq-client-id", client},
	} {
		_ = encoder.WriteField(hpack.HeaderField{Name: field[0], Value: field[1], Sensitive: true})
	}
	return block.Bytes()
}
