package locale

import (
	"html"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestAdvice(t *testing.T) {
	en, zh := Locale{English, time.UTC}, Locale{Chinese, time.UTC}
	for name, c := range map[string]struct {
		Locale
		text, want string
	}{
		"a command ends before the prose": {en, "restart its members; wheelmq lag shows shows who owns each queue",
			"restart its members; <code>wheelmq lag shows</code> shows who owns each queue"},
		"a translation has it too": {zh, "run wheelmq groups resume G", "请执行 <code>wheelmq groups resume G</code>"},
		"an argument is escaped": {en, "run wheelmq groups resume G --member '<b>#1'",
			"run <code>wheelmq groups resume G --member &#39;&lt;b&gt;#1&#39;</code>"},
		"an unknown sentence is escaped": {en, "<i>try</i> wheelmq doctor", "&lt;i&gt;try&lt;/i&gt; wheelmq doctor"},
		"a user's text is no command": {en, "run wheelmq groups resume G --member 'a; run wheelmq doctor; b'",
			"run wheelmq groups resume G --member &#39;a; run wheelmq doctor; b&#39;"},
	} {
		t.Run(name, func(t *testing.T) { assert.Equal(t, string(c.Advice(c.text)), c.want) })
	}
}

func TestAdvice_FindsEveryCommandInBothLanguages(t *testing.T) {
	en, zh := Locale{English, time.UTC}.newReader(), Locale{Chinese, time.UTC}.newReader()
	en.html, zh.html = true, true
	for _, p := range patterns() {
		assert.Equal(t, strings.Count(en.format(&p), "<code>"), strings.Count(zh.format(&p), "<code>"), p.translation)
	}
}

func FuzzAdvice(f *testing.F) {
	f.Add("run wheelmq groups resume <G>; 1m0s; 100%d & (more)")
	f.Add("run wheelmq lanes close </code><script>")
	f.Fuzz(func(t *testing.T, text string) {
		for _, language := range []string{English, Chinese} {
			l := Locale{language, time.UTC}
			got := strings.NewReplacer("<code>", "", "</code>", "").Replace(string(l.Advice(text)))
			assert.Equal(t, got, html.EscapeString(l.Server(text)))
		}
	})
}
