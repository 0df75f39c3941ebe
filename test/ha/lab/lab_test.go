package lab_test

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/ha/lab"
)

func TestMain(m *testing.M) { lab.Main(m, func() error { return nil }) }

func TestDrop_IsSilentAndOneWay(t *testing.T) {
	n := lab.NewNetwork(t)
	h := n.AddHost()
	n.Drop(n.Client, h)
	var failure net.Error
	if _, err := net.DialTimeout("tcp", h.IP+":1", 100*time.Millisecond); !errors.As(err, &failure) || !failure.Timeout() {
		t.Errorf("dial over a cut link: %v, want a timeout", err)
	}

	c, err := net.ListenPacket("udp", n.Client.IP+":9")
	require.NoError(t, err)
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(await.Patience))
	h.Start("", os.DevNull, "bash", "-c", "echo >/dev/udp/"+n.Client.IP+"/9")
	_, _, err = c.ReadFrom(make([]byte, 1))
	assert.NoError(t, err, "the opposite direction")

	n.Heal()
	if _, err := net.DialTimeout("tcp", h.IP+":1", await.Patience); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("dial over the healed link: %v, want the host's refusal", err)
	}
}

func TestDisk(t *testing.T) {
	dir := t.TempDir()
	write := func() error { return os.WriteFile(filepath.Join(dir, "file"), []byte("x"), 0o600) }
	d := lab.Mount(t, dir, 2)
	d.Fill()
	assert.ErrorIs(t, write(), syscall.ENOSPC, "write to a full disk")
	d.Free()
	assert.NoError(t, write())
}
