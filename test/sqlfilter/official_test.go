package sqlfilter

import (
	"bufio"
	"context"
	"encoding/binary"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

const mainClass = "com.github.wheelmq.sqlfilter.Verdicts"

// question is an expression and the properties of some messages, as records store them.
type question struct {
	expression string
	messages   []string
}

// refused is the answer to an expression that is none.
const refused = "R"

// official is the official filter in a process of its own.
type official struct {
	in  io.WriteCloser
	out *bufio.Reader
}

// start runs the official filter until the test's end.
func start(t *testing.T) *official {
	t.Helper()
	peer.RequireJava(t)
	project := require.Value(peer.BuildMaven(t.Context(), "."))(t)
	// It ends with its input, which is closed after the test's context.
	cmd := exec.CommandContext(context.WithoutCancel(t.Context()), "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dfile.encoding=UTF-8",
		"-Duser.home="+t.TempDir(), "-cp", project.Classpath, mainClass)
	cmd.Stderr = os.Stderr
	in := require.Value(cmd.StdinPipe())(t)
	out := require.Value(cmd.StdoutPipe())(t)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = in.Close()
		err := cmd.Wait()
		assert.False(t, err != nil && !t.Failed(), "java: %v", err)
	})
	return &official{in: in, out: bufio.NewReaderSize(out, 1<<16)}
}

// ask returns a letter for each message of each question, or refused.
func (o *official) ask(t *testing.T, questions []question) []string {
	t.Helper()
	failed := make(chan error, 1)
	go func() { failed <- o.send(questions) }()
	answers := make([]string, len(questions))
	for i, q := range questions {
		var answer strings.Builder
		for range max(1, len(q.messages)) {
			letter, err := o.out.ReadByte()
			require.NoError(t, err, "the official filter ends at %q", q.expression)
			answer.WriteByte(letter)
			if answer.String() == refused {
				break
			}
		}
		answers[i] = answer.String()
	}
	require.NoError(t, <-failed)
	return answers
}

func (o *official) send(questions []question) error {
	w := bufio.NewWriterSize(o.in, 1<<16)
	number := func(n int) { _ = binary.Write(w, binary.BigEndian, uint32(n)) }
	text := func(s string) {
		number(len(s))
		_, _ = w.WriteString(s)
	}
	for _, q := range questions {
		text(q.expression)
		number(len(q.messages))
		for _, properties := range q.messages {
			text(properties)
		}
	}
	return w.Flush()
}
