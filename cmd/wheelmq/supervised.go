package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/disk/osfile"
)

// superviseFlags are for a program that starts this one.
type superviseFlags struct {
	readyFile     string
	exitWithStdin bool
	configWait    time.Duration
}

func (s *superviseFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&s.readyFile, "ready-file", "", "write the addresses to this file, in JSON, when the server is ready")
	cmd.Flags().BoolVar(&s.exitWithStdin, "exit-with-stdin", false,
		"stop when stdin is closed, for example when the parent process exits")
	cmd.Flags().Var(newDuration(&s.configWait, 0), "await-config", "wait this long for the --config file to appear and end with a newline")
}

// readyNotice is the content of the ready file.
type readyNotice struct {
	NameServer string `json:"nameServer"` // host:port, "" without one
	Broker     string `json:"broker"`
	HTTP       string `json:"http"`
	PID        int    `json:"pid"`
	Version    string `json:"version"`
	GRPC       string `json:"grpc"`
	Controller string `json:"controller,omitempty"`
}

// clear removes a stale ready file.
func (s *superviseFlags) clear() error {
	if s.readyFile == "" {
		return nil
	}
	if err := os.Remove(s.readyFile); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("--ready-file: %w", err)
	}
	return nil
}

// announce writes the ready file atomically.
func (s *superviseFlags) announce(n readyNotice) error {
	if s.readyFile == "" {
		return nil
	}
	content, _ := json.Marshal(n) // plain data cannot fail
	staged := s.readyFile + ".tmp"
	if err := os.WriteFile(staged, append(content, '\n'), 0o644); err != nil {
		return fmt.Errorf("--ready-file: %w", err)
	}
	if err := osfile.Rename(staged, s.readyFile); err != nil {
		return fmt.Errorf("--ready-file: %w", err)
	}
	return nil
}

var errStdinClosed = errors.New("stdin was closed")

// follow returns a context that is cancelled when stdin closes.
func (s *superviseFlags) follow(ctx context.Context, stdin io.Reader) context.Context {
	if !s.exitWithStdin {
		return ctx
	}
	// The reader of the log exits with stdin; SIGPIPE must not kill the process before the store is closed.
	discard(syscall.SIGPIPE)
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		// A read error counts as the end of stdin.
		_, _ = io.Copy(io.Discard, stdin)
		cancel(errStdinClosed)
	}()
	return ctx
}

// awaitConfig waits until a configuration file exists and ends with a newline. A container's mapped port, which
// advertise needs, is known only after the container has started.
func (s *superviseFlags) awaitConfig(file string) error {
	if s.configWait <= 0 {
		return nil
	}
	if file == "" {
		return errors.New("--await-config requires --config")
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.configWait)
	defer cancel()
	for {
		content, err := os.ReadFile(file)
		if bytes.HasSuffix(content, []byte("\n")) {
			return nil
		}
		if !tasks.Pause(ctx, 5*time.Millisecond) {
			return fmt.Errorf("--await-config=%s: %w", s.configWait, cmp.Or(err, fmt.Errorf("%s lacks a final newline", file)))
		}
	}
}

// notifySystemd sends a state to the service manager, if there is one; see sd_notify(3). A failure is not fatal:
// a process may inherit the variable without access to the socket.
func notifySystemd(log logrus.FieldLogger, state string) {
	socket := os.Getenv("NOTIFY_SOCKET")
	if socket == "" {
		return
	}
	conn, err := net.Dial("unixgram", socket)
	if err == nil {
		defer conn.Close()
		_, err = io.WriteString(conn, state)
	}
	if err != nil {
		log.WithError(err).Warn("cannot notify systemd")
	}
}
