package relay

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/partition"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// The master keeps its role if only the relay loses contact with it. An abandoned request must not wait for the end of that partition.
func TestRelay_GivesUpTheLostPacketsOfAClientThatHasLeft(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	client, conn := l.connect(l.elect())
	partition.DropInput(t, conn.(*net.TCPConn))

	require.Value(io.WriteString(client, "request"))(t)
	require.NoError(t, client.CloseWrite())
	require.NoError(t, client.SetReadDeadline(time.Now().Add(silenceTime/2)))
	require.Value(io.ReadAll(client))(t)
}

func TestRelay_WaitsForAMasterThatAppliesBackpressure(t *testing.T) {
	t.Parallel()
	const (
		size  = 32 << 20        // more than the sockets hold
		pause = 7 * time.Second // longer than socket.LimitUnacknowledged allows
	)
	l := newLab(t)
	client, conn := l.connect(l.elect())
	written := await.Go(func() error {
		_, err := client.Write(make([]byte, size))
		return err
	})
	time.Sleep(pause)
	require.Value(io.CopyN(io.Discard, conn, size))(t)
	require.NoError(t, <-written)
}
