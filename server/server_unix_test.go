//go:build unix

package server

import (
	"strings"
	"testing"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"
	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// The test is not parallel, because it takes all descriptors from the process for a moment.
func TestListener_KeepsItsClientsWhenDescriptorsRunOut(t *testing.T) {
	log, lines := test.NewNullLogger()
	s := start(t, Options{Log: log}, testRoutes(nil))
	old := dial(t, s)
	old.mustEcho(nil)

	var limit unix.Rlimit
	require.NoError(t, unix.Getrlimit(unix.RLIMIT_NOFILE, &limit))
	restore := func() { require.NoError(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &limit)) }
	defer restore()
	fd := require.Value(unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0))(t)
	defer unix.Close(fd)
	require.NoError(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Max: limit.Max}))
	_ = unix.Connect(fd, &unix.SockaddrInet4{Addr: s.Addr().Addr().As4(), Port: int(s.Addr().Port())}) // a signal may interrupt it
	await.Until(t, "the failed accept", func() bool {
		last := lines.LastEntry()
		return last != nil && last.Level == logrus.ErrorLevel && strings.Contains(last.Message, "cannot accept")
	})
	old.mustEcho(nil)
	assert.True(t, s.Listening(), "the port counts as closed")
	restore()
	dial(t, s).mustEcho(nil)
}
