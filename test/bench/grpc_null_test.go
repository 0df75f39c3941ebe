package bench

import (
	"context"
	"crypto/md5"
	"fmt"
	"net"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

const grpcNullEnv = "WHEELMQ_BENCH_GRPC_NULL"

// startGRPCNull runs this test binary as a grpcNull.
func startGRPCNull(t *testing.T) grpcServer {
	port, err := peer.FreePort()
	require.NoError(t, err)
	addr := peer.Address(port)
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env, cmd.Stderr = append(os.Environ(), grpcNullEnv+"="+addr), os.Stderr
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	waitListening(t, addr)
	return grpcServer{"null", addr, []int{cmd.Process.Pid}}
}

func init() {
	addr := os.Getenv(grpcNullEnv)
	if addr == "" {
		return
	}
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		panic(err)
	}
	server := grpc.NewServer(grpc.StaticStreamWindowSize(1<<20), grpc.StaticConnWindowSize(4<<20), grpc.NumStreamWorkers(32))
	v2.RegisterMessagingServiceServer(server, new(grpcNull))
	panic(server.Serve(listener))
}

// grpcNull shows what grpc-go costs without a broker. It counts sends and returns the first message as often.
type grpcNull struct {
	v2.UnimplementedMessagingServiceServer
	mu      sync.Mutex
	first   *v2.Message
	waiting int32
}

var grpcOK = &v2.Status{Code: v2.Code_OK}

func (*grpcNull) QueryRoute(_ context.Context, req *v2.QueryRouteRequest) (*v2.QueryRouteResponse, error) {
	return &v2.QueryRouteResponse{Status: grpcOK, MessageQueues: []*v2.MessageQueue{{
		Topic: req.Topic, Permission: v2.Permission_READ_WRITE, Broker: &v2.Broker{Name: "null", Endpoints: req.Endpoints},
		AcceptMessageTypes: []v2.MessageType{v2.MessageType_NORMAL},
	}}}, nil
}

func (*grpcNull) Heartbeat(context.Context, *v2.HeartbeatRequest) (*v2.HeartbeatResponse, error) {
	return &v2.HeartbeatResponse{Status: grpcOK}, nil
}

func (*grpcNull) Telemetry(stream v2.MessagingService_TelemetryServer) error {
	for {
		command, err := stream.Recv()
		if err != nil {
			return err
		}
		if publishing := command.GetSettings().GetPublishing(); publishing != nil {
			publishing.MaxBodySize = 4 << 20
		}
		command.Status = grpcOK
		if err := stream.Send(command); err != nil {
			return err
		}
	}
}

func (n *grpcNull) SendMessage(_ context.Context, req *v2.SendMessageRequest) (*v2.SendMessageResponse, error) {
	m := req.Messages[0]
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.waiting++; n.first == nil {
		m.SystemProperties.BodyDigest = &v2.Digest{Type: v2.DigestType_MD5, Checksum: fmt.Sprintf("%X", md5.Sum(m.Body))}
		n.first = m
	}
	entry := &v2.SendResultEntry{Status: grpcOK, MessageId: m.SystemProperties.MessageId}
	return &v2.SendMessageResponse{Status: grpcOK, Entries: []*v2.SendResultEntry{entry}}, nil
}

func (n *grpcNull) ReceiveMessage(req *v2.ReceiveMessageRequest, stream v2.MessagingService_ReceiveMessageServer) error {
	n.mu.Lock()
	count, m := min(n.waiting, req.BatchSize), n.first
	n.waiting -= count
	n.mu.Unlock()
	if count == 0 {
		time.Sleep(req.LongPollingTimeout.AsDuration())
	}
	err := stream.Send(&v2.ReceiveMessageResponse{Content: &v2.ReceiveMessageResponse_Status{Status: grpcOK}})
	for ; count > 0 && err == nil; count-- {
		err = stream.Send(&v2.ReceiveMessageResponse{Content: &v2.ReceiveMessageResponse_Message{Message: m}})
	}
	return err
}

func (*grpcNull) AckMessage(context.Context, *v2.AckMessageRequest) (*v2.AckMessageResponse, error) {
	return &v2.AckMessageResponse{Status: grpcOK}, nil
}
