// Package page lets a test keep the generated part of a reference page up to date.
package page

import (
	"flag"
	"os"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

const marker = "<!-- make docs writes the rest of this page. -->\n"

var update = flag.Bool("update-docs", false, "rewrite the generated parts of docs/reference")

// EndsWith checks the text below a page's marker. With -update-docs it writes that text instead.
func EndsWith(t *testing.T, file, want string) {
	t.Helper()
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	head, got, _ := strings.Cut(string(text), marker)
	if *update {
		require.NoError(t, os.WriteFile(file, []byte(head+marker+want), 0o644))
		return
	}
	assert.True(t, got == want, "%s is out of date: run make docs", file)
}
