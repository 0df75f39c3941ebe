package server

import (
	"bytes"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/evict"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// mapFile returns a mapped file with some content, and a function that takes it out of memory.
func mapFile(t *testing.T, content []byte) (mapped []byte, leaveMemory func()) {
	f := require.Value(os.Create(filepath.Join(t.TempDir(), "log")))(t)
	t.Cleanup(func() { _ = f.Close() })
	require.Value(f.Write(content))(t)
	require.NoError(t, f.Sync())
	mapped = require.Value(unix.Mmap(int(f.Fd()), 0, len(content), unix.PROT_READ, unix.MAP_SHARED))(t)
	t.Cleanup(func() { require.NoError(t, unix.Munmap(mapped)) })
	return mapped, func() { evict.Below(t, f.Name()) }
}

func TestBacklog_HoldsBackPartsThatHaveLeftMemory(t *testing.T) {
	t.Parallel()
	mapped, leaveMemory := mapFile(t, make([]byte, 256<<10))
	fds := require.Value(unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0))(t)
	defer unix.Close(fds[0])
	defer unix.Close(fds[1])
	o, long := &output{fd: fds[0]}, time.Now().Add(-time.Minute)
	frame := [][]byte{[]byte("head"), mapped}
	leaveMemory()
	n := len(o.inMemory(frame, long))
	assert.Equal(t, n, 1, "%d slices may be written, want only the head", n)
	await.Until(t, "the part's return", func() bool { return len(o.inMemory(frame, long)) == 2 })
}

func TestStalledReader_GetsPartsThatHaveLeftMemory(t *testing.T) {
	t.Parallel()
	content := bytes.Repeat([]byte("0123456"), 2<<20) // more than a socket takes
	mapped, leaveMemory := mapFile(t, content)
	var asker atomic.Pointer[conn]
	s := start(t, Options{}, []remoting.Route{{Code: codeParts, Handler: func(ex *remoting.Exchange) error {
		asker.Store(ex.Conn.(*conn))
		for at := 0; at < len(mapped); at += 70_000 {
			ex.Reply.Parts = append(ex.Reply.Parts, mapped[at:min(at+70_000, len(mapped))])
		}
		ex.Reply.Release = func() {}
		return nil
	}}})
	c := dial(t, s)
	c.send(request(codeParts, 1, 0, nil))
	await.Until(t, "a backlog", func() bool { return asker.Load() != nil && asker.Load().buffered.Load() > 0 })
	time.Sleep(staleAfter)
	leaveMemory()
	assert.True(t, bytes.Equal(c.mustReceive().Body, content), "the reply is damaged")
}
