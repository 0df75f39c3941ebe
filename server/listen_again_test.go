package server

import (
	"testing"

	"golang.org/x/sys/unix"
)

// The test is not parallel, because it takes all descriptors from the process for a moment.
func TestListener_ReturnsAfterDescriptorsHaveRunOut(t *testing.T) {
	s := start(t, Options{}, testRoutes(nil, nil))
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	var limit unix.Rlimit
	check(unix.Getrlimit(unix.RLIMIT_NOFILE, &limit))
	restore := func() { check(unix.Setrlimit(unix.RLIMIT_NOFILE, &limit)) }
	defer restore()
	for range 2 {
		c := dial(t, s)
		c.send(request(codeEcho, 1, 0, nil))
		c.mustReceive()
		fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
		check(err)
		defer unix.Close(fd)
		check(unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Max: limit.Max}))
		_ = unix.Connect(fd, &unix.SockaddrInet4{Addr: s.Addr().Addr().As4(), Port: int(s.Addr().Port())}) // may be reset
		within(t, "the listener ends", func() bool { return !s.Listening() })
		restore()
		within(t, "the listener returns", s.Listening)
	}
	c := dial(t, s)
	c.send(request(codeEcho, 1, 0, nil))
	c.mustReceive()
}
