package web

import (
	"testing"

	"github.com/wheelmq/wheelmq/console/locale"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestButtons_HaveAScreenAndTranslations(t *testing.T) {
	zh := locale.Locale{Language: locale.Chinese}
	for name, action := range buttons {
		b := action.Button
		assert.True(t, b.On == "topic" || b.On == "group", "the screen %q of %s shows no buttons", b.On, name)
		for _, text := range []string{b.Label, b.Question, b.Done} {
			assert.True(t, text == "" || zh.T(text) != text, "console/locale/zh.txt lacks %q", text)
		}
	}
}
