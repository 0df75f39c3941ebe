package plaintext

import (
	"os/exec"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestLine(t *testing.T) {
	for text, want := range map[string]string{
		`订单 "a" \ é`:          `订单 "a" \ é`,
		"a\tb\r\nc":           `a\tb\r\nc`,
		"\x1b[2J\u009b\u202e": `\x1b[2J\u009b\u202e`,
		"\xff\ufffd":          `\xff` + "\ufffd",
	} {
		assert.Equal(t, Line(text), want, "Line(%q)", text)
	}
}

func TestShellWord(t *testing.T) {
	for _, text := range []string{"", "orders", "a|true", "it's $(echo x) `echo y`", "a b\n*"} {
		got := require.Value(exec.Command("sh", "-c", "printf %s "+ShellWord(text)).Output())(t)
		assert.Equal(t, string(got), text)
	}
}
