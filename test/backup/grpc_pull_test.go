package backup

import (
	"errors"
	"io"
	"os"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// Each pull of a gRPC client reaches the broker by another connection.
func TestRestore_MovesAGRPCPullBackOnlyOnce(t *testing.T) {
	t.Parallel()
	s := peer.StartKind(t, peer.Ours, map[string]string{"backupTo": "file://" + t.TempDir(), "backupRestore": "true"})
	s.Stop()
	require.NoError(t, os.RemoveAll(s.StoreDir))
	s.Launch()
	c := wire.Dial(t, s.BrokerAddr)
	c.MustCreateTopic(t, "orders", 1)
	for range 3 {
		c.MustSend(t, wire.Send{Topic: "orders", Body: []byte("new")})
	}
	conn := require.Value(grpc.NewClient("passthrough:///"+s.GRPCAddr, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy()))(t)
	defer conn.Close()
	ctx := metadata.AppendToOutgoingContext(t.Context(), "x-mq-client-id", "reader")
	next := func(offset int64) (next int64) {
		stream := require.Value(v2.NewMessagingServiceClient(conn).PullMessage(ctx, &v2.PullMessageRequest{
			Group: &v2.Resource{Name: "billing"}, Offset: offset, BatchSize: 1, LongPollingTimeout: durationpb.New(time.Minute),
			MessageQueue:     &v2.MessageQueue{Topic: &v2.Resource{Name: "orders"}, Broker: &v2.Broker{Name: "broker-a"}},
			FilterExpression: &v2.FilterExpression{Type: v2.FilterType_TAG, Expression: "*"},
		}))(t)
		for part, err := stream.Recv(); !errors.Is(err, io.EOF); part, err = stream.Recv() {
			require.NoError(t, err)
			next = part.GetNextOffset()
		}
		return next
	}
	assert.EqualSlices(t, []int64{next(2), next(0), next(1), next(2)}, []int64{0, 1, 2, 3})
}
