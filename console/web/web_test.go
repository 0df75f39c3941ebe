package web

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/wheelmq/wheelmq/console/locale"
	"github.com/wheelmq/wheelmq/internal/model/compression"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
)

func TestEveryTextIsTranslated(t *testing.T) {
	zh := locale.Locale{Language: locale.Chinese}
	for pattern, texts := range map[string]*regexp.Regexp{
		"templates/*": regexp.MustCompile(`[{(]t "([^"]+)"`),
		// In Go, only texts for readers begin with a capitalized word or a quotation mark.
		"*.go": regexp.MustCompile(`(?:[:,] +|\t|\.T\(|invalid\()"((?:[A-Z][a-z]+|“%s”)(?::? [^"]*)?)"`),
	} {
		names, _ := filepath.Glob(pattern)
		found := 0
		for _, name := range names {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			source, err := os.ReadFile(name)
			require.NoError(t, err)
			for _, match := range texts.FindAllStringSubmatch(string(source), -1) {
				found++
				assert.NotEqual(t, zh.T(match[1]), match[1], name)
			}
		}
		assert.AtLeast(t, found, 50, "only this many texts in %s", pattern)
	}
}

func TestEveryActNeedsARight(t *testing.T) {
	for name, a := range acts {
		assert.AtLeast(t, a.complete().needs, toChange, "every visitor may %s", name)
	}
}

func TestEveryScreenAndActSaysWhichBrokersItCovers(t *testing.T) {
	for name, s := range screens {
		assert.NotEqual(t, s.covers, 0, "the screen %s does not say which brokers it shows", name)
	}
	for name, a := range acts {
		assert.NotEqual(t, a.complete().covers, 0, "the act %s does not say which brokers it changes", name)
	}
}

func TestQuotedTextSurvivesAForm(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.OneOf(rapid.String(), rapid.StringMatching(`[a"= \\\n]*`)).Draw(t, "text")
		name, value, _ := strings.Cut(plaintext.Line(quoteName(text)+"="+quote(text)), "=")
		require.Equal(t, unquote(name), text, "%s: %s", name, value)
		require.Equal(t, unquote(value), text, "%s: %s", name, value)
	})
}

func TestBodyFormats(t *testing.T) {
	for body, want := range map[string]string{
		`{"a":1e999}`: "json", `{"a":`: "text", "\xff": "hex", strings.Repeat("1", 4*maxShown): "text",
		strings.Repeat("[", 5000) + strings.Repeat("]", 5000): "text",
	} {
		if got := showBody(compression.ContentOf([]byte(body), ""), "json"); got.Format != want || len(got.Text) > maxShown {
			t.Errorf("%.20q: %d bytes of %s, want %s", body, len(got.Text), got.Format, want)
		}
	}
}

// A page fails as a whole if a branch that it does not even take names a missing template.
func TestEveryIncludedTemplateExists(t *testing.T) {
	all := renderers.New().(*renderer).templates
	includes := regexp.MustCompile(`\{\{template "([^"]+)"`)
	for _, page := range all.Templates() {
		if page.Tree == nil {
			continue
		}
		for _, match := range includes.FindAllStringSubmatch(page.Tree.Root.String(), -1) {
			assert.True(t, all.Lookup(match[1]) != nil, "%s includes %q", page.Name(), match[1])
		}
	}
}
