package main

import (
	"io"
	"os"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestSend_HoldsNoLinesOfAFile(t *testing.T) {
	f := sendFlags{lines: true, file: savedAs(t, strings.Repeat("line\n", 200_000))}
	allocations := testing.AllocsPerRun(1, func() {
		// The command has read the whole file when it refuses the count.
		assert.ErrorContains(t, f.run(t.Context(), sendCommand(), nil, []string{"orders"}), "--count=0")
	})
	assert.True(t, allocations < 100_000, "%v allocations", allocations)
}

// truncating empties a file at every write.
type truncating string

func (name truncating) Write(b []byte) (int, error) { return len(b), os.Truncate(string(name), 0) }

func TestSend_FailsIfItsFileShrinks(t *testing.T) {
	_, at := serveInParallel(t, "--memory")
	file := savedAs(t, "a\nb\n")
	var says strings.Builder
	assert.Equal(t, run(strings.Fields("send orders --lines --count 2 --file "+file+at), truncating(file), &says), 1)
	assert.Contains(t, says.String(), "2 messages instead of 4")
}

// A script that goes on reading its input must not get the sent lines.
func TestSend_UsesUpItsInput(t *testing.T) {
	input := require.Value(os.Open(savedAs(t, "head\na\nb\n")))(t)
	defer input.Close()
	require.Value(input.Read(make([]byte, len("head\n"))))(t)
	_, count, err := (&sendFlags{lines: true}).bodies(input)
	require.NoError(t, err)
	assert.Equal(t, count, 2)
	assert.Equal(t, string(require.Value(io.ReadAll(input))(t)), "")
}

func TestSend_SplitsAtCarriageReturnsOnlyWithoutLineFeeds(t *testing.T) {
	for name, c := range map[string]struct{ input, want string }{
		"LF":     {"a\rb\nc\rd\n", "a\rb|c\rd|"},
		"CRLF":   {"a\rb\r\nc", "a\rb|c|"},
		"CR":     {"a\rb\r", "a|b|"},
		"UTF-16": {"\xff\xfe\x0a\x4e\r\x00b\x00", "上|b|"}, // the first character contains the byte of LF
	} {
		t.Run(name, func(t *testing.T) {
			file := require.Value(os.Open(savedAs(t, c.input)))(t)
			defer file.Close()
			for _, input := range []io.Reader{file, strings.NewReader(c.input)} {
				each, _, err := (&sendFlags{lines: true}).bodies(input)
				require.NoError(t, err)
				got := ""
				require.NoError(t, each(func(_ int, body []byte) error {
					got += string(body) + "|"
					return nil
				}))
				assert.Equal(t, got, c.want)
			}
		})
	}
}
