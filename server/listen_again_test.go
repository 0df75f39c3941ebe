package server

import (
	"strings"
	"testing"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"
	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/await"
	"github.com/wheelmq/wheelmq/internal/require"
)

func (c *client) echo() {
	c.send(request(codeEcho, 1, 0, nil))
	c.mustReceive()
}

// The test is not parallel, because it takes all descriptors from the process for a moment.
func TestListener_KeepsItsClientsWhenDescriptorsRunOut(t *testing.T) {
	log, lines := test.NewNullLogger()
	s := start(t, Options{Log: log}, testRoutes(nil, nil))
	old := dial(t, s)
	old.echo()

	var limit unix.Rlimit
	require.NoError(t, unix.Getrlimit(unix.RLIMIT_NOFILE, &limit))
	restore := func() { require.NoError(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &limit)) }
	defer restore()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
	require.NoError(t, err)
	defer unix.Close(fd)
	require.NoError(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Max: limit.Max}))
	_ = unix.Connect(fd, &unix.SockaddrInet4{Addr: s.Addr().Addr().As4(), Port: int(s.Addr().Port())}) // a signal may interrupt it
	await.Until(t, "the failed accept", func() bool {
		last := lines.LastEntry()
		return last != nil && last.Level == logrus.ErrorLevel && strings.Contains(last.Message, "cannot accept")
	})
	old.echo()
	assert.True(t, s.Listening(), "the port counts as closed")
	restore()
	dial(t, s).echo()
}

func TestListener_ThatHasFailedIsOpenedAgain(t *testing.T) {
	log, lines := test.NewNullLogger()
	s := start(t, Options{Log: log}, testRoutes(nil, nil))
	old := dial(t, s)
	old.echo()
	s.mu.Lock()
	failed := s.listener
	s.mu.Unlock()
	require.NoError(t, failed.Close())
	await.Until(t, "the new listener", func() bool {
		last := lines.LastEntry()
		return last != nil && last.Message == "listening again"
	})
	old.echo()
	dial(t, s).echo()
}
