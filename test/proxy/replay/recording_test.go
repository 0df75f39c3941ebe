package replay

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	_ "google.golang.org/grpc/health/grpc_health_v1"
	_ "google.golang.org/grpc/reflection/grpc_reflection_v1alpha"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

// event is one line of a recording: the headers of a call, a message, or the end of one direction.
type event struct {
	Ms        float64
	Step      string
	Conn      int
	Call      int
	RPC       string
	From      string
	Headers   map[string]string
	TimeoutMs int64
	Message   json.RawMessage
	BodySize  int // of a body that the recording has cut
	End, Text string

	message proto.Message
}

// call is one recorded RPC.
type call struct {
	*event    // the client's headers
	method    protoreflect.MethodDescriptor
	request   proto.Message
	responses []proto.Message
	end       *event // the server's
}

func readLines[T any](t *testing.T, name string) (lines []*T) {
	file := require.Value(os.ReadFile(filepath.Join(peer.ModuleDir(), "golden", "grpc", name+".jsonl.gz")))(t)
	text := require.Value(gzip.NewReader(bytes.NewReader(file)))(t)
	for decoder := json.NewDecoder(text); decoder.More(); {
		lines = append(lines, new(T))
		require.NoError(t, decoder.Decode(lines[len(lines)-1]))
	}
	return lines
}

// readRecording returns the events in order and the calls by number.
func (f *fixture) readRecording(t *testing.T) ([]*event, map[int]*call) {
	events, calls := readLines[event](t, f.name), make(map[int]*call)
	if f.complete != nil {
		events = f.complete(events)
	}
	for _, e := range events {
		c := calls[e.Call]
		switch {
		case c == nil:
			calls[e.Call] = &call{event: e, method: findMethod(t, e.RPC)}
		case e.Message != nil && e.From == "client":
			c.request = e.decode(t, c.method.Input())
		case e.Message != nil:
			c.responses = append(c.responses, e.decode(t, c.method.Output()))
		case e.End != "" && e.From == "server":
			c.end = e
		}
	}
	return events, calls
}

func findMethod(t *testing.T, rpc string) protoreflect.MethodDescriptor {
	for _, service := range []protoreflect.FullName{
		"apache.rocketmq.v2.MessagingService", "apache.rocketmq.v2.Admin",
		"grpc.health.v1.Health", "grpc.reflection.v1alpha.ServerReflection",
	} {
		if d, err := protoregistry.GlobalFiles.FindDescriptorByName(service.Append(protoreflect.Name(rpc))); err == nil {
			return d.(protoreflect.MethodDescriptor)
		}
	}
	t.Fatalf("unknown RPC %s", rpc)
	return nil
}

func newMessage(d protoreflect.MessageDescriptor) proto.Message {
	// The descriptor comes from the same registration as its type.
	kind, _ := protoregistry.GlobalTypes.FindMessageByName(d.FullName())
	return kind.New().Interface()
}

// cutText matches a long text that the recording has cut.
var cutText = regexp.MustCompile(`(\w+)… \((\d+) bytes\)`)

// decode parses the event's message and restores the texts and bodies that were cut.
func (e *event) decode(t *testing.T, d protoreflect.MessageDescriptor) proto.Message {
	e.message = newMessage(d)
	if e.Message[0] != '{' {
		return e.message // the recorder had no schema for this service
	}
	require.NoError(t, protojson.Unmarshal(cutText.ReplaceAllFunc(e.Message, func(cut []byte) []byte {
		parts := cutText.FindSubmatch(cut)
		size, _ := strconv.Atoi(string(parts[2]))
		return extend(parts[1], size)
	}), e.message))
	if e.BodySize > 0 {
		m := messagesOf(e.message)[0]
		m.Body = extend(m.Body, e.BodySize)
	}
	return e.message
}

// extend continues a repeating pattern up to a size.
func extend(start []byte, size int) []byte {
	period := 1
	for !bytes.HasPrefix(start, start[period:]) {
		period++
	}
	return bytes.Repeat(start[:period], size/period+1)[:size]
}

// messagesOf returns the users' messages in requests or responses.
func messagesOf(frames ...proto.Message) (messages []*v2.Message) {
	for _, frame := range frames {
		switch frame := frame.(type) {
		case *v2.SendMessageRequest:
			messages = append(messages, frame.Messages...)
		case interface{ GetMessage() *v2.Message }:
			if m := frame.GetMessage(); m != nil {
				messages = append(messages, m)
			}
		}
	}
	return messages
}
