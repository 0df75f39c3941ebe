package bench

import (
	"net"
	"os"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/wire"
)

func TestMain(m *testing.M) {
	if addr := os.Getenv(nullEnv); addr != "" {
		runNullServer(addr)
	}
	os.Exit(m.Run())
}

const (
	conns = 8
	depth = 32
	// rounds are run in turn on every server; the one with the least CPU is quoted.
	rounds = 3
)

// sample is one measured round.
type sample struct {
	messages int
	wall     time.Duration
	cpu      time.Duration
}

func (s sample) perMessage() float64 {
	return float64(s.cpu.Nanoseconds()) / 1000 / float64(s.messages)
}
func (s sample) rate() float64 { return float64(s.messages) / s.wall.Seconds() }

func mustFrame(t *testing.T, code, opaque int, ext map[string]string) []byte {
	t.Helper()
	b, err := (&wire.Frame{Code: code, Opaque: int32(opaque), Language: "JAVA", Version: 513, Ext: ext}).Encode()
	require.NoError(t, err)
	return b
}

func requireBench(t *testing.T) {
	t.Helper()
	if os.Getenv("WHEELMQ_BENCH") != "1" {
		t.Skip("a benchmark: run it with make bench (WHEELMQ_BENCH=1)")
	}
}

func waitListening(t *testing.T, addr string) {
	t.Helper()
	for deadline := time.Now().Add(10 * time.Second); ; time.Sleep(5 * time.Millisecond) {
		nc, err := net.Dial("tcp", addr)
		if err == nil {
			nc.Close()
			return
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}
