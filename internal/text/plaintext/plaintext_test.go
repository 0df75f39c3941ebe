package plaintext

import (
	"io"
	"os/exec"
	"strings"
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
	assert.NotEqual(t, Label("\n"), Label(`\n`))
	var escaped strings.Builder
	require.Value(io.WriteString(JSON(&escaped), "é\x7fa\xff\U000e0001\n"))(t)
	assert.Equal(t, escaped.String(), `é\u007fa\ufffd\udb40\udc01`+"\n")
	for at := range 20 {
		for b := range 256 {
			text := []byte(strings.Repeat("~", 20))
			text[at] = byte(b)
			assert.Equal(t, belowDelete(text), map[bool]int{true: 20, false: at}[b < 0x7f], "byte %#x at %d", b, at)
		}
	}
}

func TestShellWord(t *testing.T) {
	for _, text := range []string{"", "orders", "a|true", "it's $(echo x) `echo y`", "a b *", "~", "#a", "*", "$a", "a;"} {
		got := require.Value(exec.Command("sh", "-c", "printf %s "+ShellWord(text)).Output())(t)
		assert.Equal(t, string(got), text)
	}
}

func TestShellWord_EscapesControlCharacters(t *testing.T) {
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("needs bash, because older versions of sh lack $'...'")
	}
	for _, text := range []string{"a b\n*", "a\n", "\x1b[2J", "\t7'; echo \\n", "订单\u202e", "\xff"} {
		quoted := ShellWord(text)
		assert.Equal(t, Line(quoted), quoted)
		assert.Equal(t, string(require.Value(exec.Command("bash", "-c", "printf %s "+quoted).Output())(t)), text)
	}
}
