package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestEveryCommandSaysHowItCoversTheCluster(t *testing.T) {
	t.Parallel()
	paths := make(map[string]bool)
	for _, top := range command().Commands() {
		eachCommand(top, func(cmd *cobra.Command) {
			path, covers := strings.TrimPrefix(cmd.CommandPath(), "wheelmq "), coverageOf(cmd)
			paths[path] = true
			assert.NotEqual(t, covers, 0, "%s needs a row in coverage.go", path)
			needsNameServer := covers >= operations.AnyGroup && !cmd.HasSubCommands()
			assert.False(t, needsNameServer && cmd.Flag("namesrv") == nil, "%s covers several groups, but takes no name server", path)
		})
	}
	for path := range coverages {
		assert.True(t, paths[path], "coverage.go has a row for %s, which is no command", path)
	}
}
