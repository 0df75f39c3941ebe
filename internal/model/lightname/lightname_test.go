package lightname

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestLiteNames(t *testing.T) {
	name := OfLite("chat", "user-7")
	assert.Equal(t, name, "%LMQ%$chat$user-7")
	assert.Equal(t, string(AppendLite(nil, "chat", []byte("user-7"))), name)
	if !Is(name) || !IsLite([]byte(name)) || !strings.HasPrefix(name, PrefixOf("chat")) || strings.HasPrefix(name, PrefixOf("cha")) {
		t.Errorf("%q is not recognised", name)
	}
	assert.Equal(t, fmt.Sprintln(SplitLite(name)), "chat user-7 true\n")
	for _, other := range []string{"chat", "%LMQ%a%b%", "%LMQ%$share%g%a%"} {
		_, _, ok := SplitLite(other)
		assert.True(t, !ok && !IsLite(other), "%q counts as a lite topic", other)
	}
}

func TestValidLite(t *testing.T) {
	for lite, want := range map[string]bool{
		"a": true, "AZ_z-09": true, strings.Repeat("x", 64): true,
		"": false, "a$b": false, "a,b": false, "a b": false, "会话": false, strings.Repeat("x", 65): false,
		"`": false, "{": false, "@": false, "[": false, "/": false, ":": false,
	} {
		assert.True(t, ValidLite(lite) == want, "ValidLite(%q) is not %t", lite, want)
	}
}
