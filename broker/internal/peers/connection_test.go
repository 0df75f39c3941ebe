package peers

import (
	"net"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/internal/await"
	"github.com/wheelmq/wheelmq/internal/require"
)

func TestDirectory_ReplacesAConnectionThatNeverAnswers(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	var accepted atomic.Int32
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			defer conn.Close()
			accepted.Add(1)
		}
	}()
	d := NewDirectory(Options{NameServers: func() []string { return []string{listener.Addr().String()} }})
	defer d.Close()
	await.Until(t, "a second connection", func() bool {
		d.Route(t.Context(), "T")
		return accepted.Load() > 1
	})
}
