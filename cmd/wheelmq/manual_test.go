package main

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestManual_ListsNestedCommandsAndFlags(t *testing.T) {
	t.Parallel()
	var page strings.Builder
	require.Equal(t, run([]string{"manual"}, &page, &page), 0, page.String())
	for _, want := range []string{".TH WHEELMQ 1", `.SS \&wheelmq timers cancel`, `\-\-store string\fR` + "\n\\&store directory"} {
		assert.Contains(t, page.String(), want)
	}
}
