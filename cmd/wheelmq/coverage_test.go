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
	var check func(parent *cobra.Command)
	check = func(parent *cobra.Command) {
		for _, cmd := range parent.Commands() {
			path := strings.TrimPrefix(cmd.CommandPath(), "wheelmq ")
			paths[path] = true
			switch covers := coverageOf(cmd); {
			case covers == 0:
				t.Errorf("%s needs a row in coverage.go", path)
			case covers >= operations.AnyGroup && !cmd.HasSubCommands() && cmd.Flag("namesrv") == nil:
				t.Errorf("%s covers several groups, but takes no name server", path)
			}
			check(cmd)
		}
	}
	check(command())
	for path := range coverages {
		assert.True(t, paths[path], "coverage.go has a row for %s, which is no command", path)
	}
}
