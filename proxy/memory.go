package proxy

import (
	"context"
	"fmt"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/memory"
)

const (
	// maxEntries bounds the nested messages and the elements of lists in one request.
	maxEntries = 500_000
	// entryBytes is what one of them takes on average when it is decoded.
	entryBytes = 192
	// maxNesting is far deeper than any message of the protocol.
	maxNesting = 32
)

// memoryOptions keep calls within the budget. grpc-go itself buffers without a bound: it acknowledges a connection's
// data at once, widens a stream's window to the length that a message declares, and queues whole responses.
func memoryOptions(c *config.Config, budget *memory.Budget) []grpc.ServerOption {
	return []grpc.ServerOption{
		// A request is held as frames, in one piece and decoded.
		grpc.MaxRecvMsgSize(int(min(c.GRPCMaxInboundMessageSize, budget.Size()/4))),
		grpc.ForceServerCodecV2(codec{encoding.GetCodecV2(grpcproto.Name), budget}),
		grpc.InTapHandle(func(ctx context.Context, info *tap.Info) (context.Context, error) {
			if !meterOf(ctx).hasRoom() {
				return nil, status.Errorf(codes.ResourceExhausted, "%v has no room for another call", budget)
			}
			return interruptible(ctx, info)
		}),
		grpc.UnaryInterceptor(func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, serve grpc.UnaryHandler) (any, error) {
			response, err := serve(ctx, request)
			return outgoing{response, meterOf(ctx)}, err
		}),
		grpc.StreamInterceptor(func(service any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, serve grpc.StreamHandler) error {
			return serve(service, meteredStream{stream, meterOf(stream.Context())})
		}),
	}
}

func meterOf(ctx context.Context) *meter { return connectionOf(ctx).Conn.(*meter) }

// outgoing is a response with the connection that pays for it.
type outgoing struct {
	message any
	payer   *meter
}

type meteredStream struct {
	grpc.ServerStream
	payer *meter
}

func (s meteredStream) SendMsg(m any) error { return s.ServerStream.SendMsg(outgoing{m, s.payer}) }

// codec is the protobuf codec within the budget.
type codec struct {
	encoding.CodecV2
	budget *memory.Budget
}

// Marshal charges a response to its connection until grpc-go has written it.
func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	out := v.(outgoing)
	message := out.message.(proto.Message)
	size, options := proto.Size(message), proto.MarshalOptions{UseCachedSize: true}
	if mem.IsBelowBufferPoolingThreshold(size) {
		b, err := options.Marshal(message)
		return mem.BufferSlice{mem.SliceBuffer(b)}, err
	}
	buffer := out.payer.Get(size)
	if buffer == nil {
		return nil, fmt.Errorf("%v has no room for the response", c.budget)
	}
	if _, err := options.MarshalAppend((*buffer)[:0], message); err != nil {
		out.payer.Put(buffer)
		return nil, err
	}
	return mem.BufferSlice{mem.NewBuffer(buffer, out.payer)}, nil
}

// unknownClient stands for the sender of a request, whom a codec is not told.
type unknownClient struct{}

func (unknownClient) String() string { return "a gRPC client" }

// Unmarshal counts what a large request lists before it decodes it.
func (c codec) Unmarshal(data mem.BufferSlice, v any) error {
	if data.Len() <= memory.Allowance {
		return c.CodecV2.Unmarshal(data, v)
	}
	holding := c.budget.Holding(memory.Decoding, unknownClient{}, nil)
	defer holding.Close()
	if !holding.Await(2 * data.Len()) {
		return fmt.Errorf("%v has no room for the request", c.budget)
	}
	whole := data.MaterializeToBuffer(mem.DefaultBufferPool())
	defer whole.Free()
	message := v.(proto.Message)
	entries := countEntries(whole.ReadOnlyData(), message.ProtoReflect().Descriptor(), maxNesting)
	if entries > maxEntries {
		return fmt.Errorf("the request lists %d entries, and the limit is %d", entries, maxEntries)
	}
	if !holding.Await(entries * entryBytes) {
		return fmt.Errorf("%v has no room for the %d entries of the request", c.budget, entries)
	}
	return proto.Unmarshal(whole.ReadOnlyData(), message)
}

// countEntries returns the number of nested messages and elements of lists in an encoded message. It stops at damage,
// as the decoder does.
func countEntries(b []byte, message protoreflect.MessageDescriptor, depth int) (entries int) {
	fields := message.Fields()
	for len(b) > 0 {
		number, kind, tag := protowire.ConsumeTag(b)
		if tag < 0 {
			break
		}
		size := protowire.ConsumeFieldValue(number, kind, b[tag:])
		if size < 0 {
			break
		}
		switch field := fields.ByNumber(number); {
		case field == nil:
		case field.Message() != nil && kind == protowire.BytesType && depth > 0:
			nested, _ := protowire.ConsumeBytes(b[tag:])
			entries += 1 + countEntries(nested, field.Message(), depth-1)
		case field.IsPacked():
			entries += size
		case field.IsList():
			entries++
		}
		b = b[tag+size:]
	}
	return entries
}
