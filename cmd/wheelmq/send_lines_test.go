package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestSend_HoldsNoLinesOfAFile(t *testing.T) {
	f := sendFlags{lines: true, file: filepath.Join(t.TempDir(), "lines")}
	require.NoError(t, os.WriteFile(f.file, []byte(strings.Repeat("line\n", 200_000)), 0o600))
	allocations := testing.AllocsPerRun(1, func() {
		// The command has read the whole file when it refuses the count.
		assert.ErrorContains(t, f.run(t.Context(), sendCommand(), nil, []string{"orders"}), "--count=0")
	})
	assert.True(t, allocations < 100_000, "%v allocations", allocations)
}
