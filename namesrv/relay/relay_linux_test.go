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

// The master keeps its role if only the relay loses contact with it. A request must not wait for the end of that partition.
func TestRelay_GivesUpAConnectionWhosePacketsAreLost(t *testing.T) {
	l := newLab(t)
	client, conn := l.connect(l.elect())
	partition.DropInput(t, conn.(*net.TCPConn))

	require.Value(io.WriteString(client, "request"))(t)
	require.NoError(t, client.SetReadDeadline(time.Now().Add(await.Patience)))
	require.Value(io.ReadAll(client))(t)
}
