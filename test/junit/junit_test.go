// Package junit_test runs the tests of the JUnit 5 extension and of its Spring Boot example as
// their users would, with Maven, against the binary under test. Each of them is a subtest.
package junit_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
)

// project is the folder of the Maven project.
const project = "../../java"

// modules are those that must have tests.
var modules = []string{"wheelmq-junit5", "examples/spring-boot"}

func TestMaven(t *testing.T) {
	peer.RequireJava(t)
	peer.OnlyOurs(t, "the extension starts WheelMQ only")
	bin := require.Value(peer.Binary())(t)
	for _, module := range suite.Sized(modules[:1], modules) {
		require.NoError(t, os.RemoveAll(reportDir(module)))
	}
	log, err := run(t, bin)
	for _, module := range suite.Sized(modules[:1], modules) {
		t.Run(module, func(t *testing.T) { judge(t, module) })
	}
	require.NoError(t, err, "mvn: %v\n%s", err, log)
}

// run plays all tests; those that fail do not end it, the reports tell them.
func run(t *testing.T, bin string) (log []byte, err error) {
	t.Helper()
	cmd := peer.Maven(t.Context(), project, "-Dmaven.test.failure.ignore=true", "-Dstyle.color=never",
		fmt.Sprint("-Dwheelmq.requestMillis=", await.Request.Milliseconds()))
	cmd.Args = append(cmd.Args, suite.Sized([]string{"-pl", modules[0], "-Dtest=CookbookTest", "test"}, []string{"verify"})...)
	cmd.Env = append(cmd.Env, "WHEELMQ_BIN="+bin)
	return cmd.CombinedOutput()
}

func reportDir(module string) string {
	return filepath.Join(project, module, "target", "surefire-reports")
}

func judge(t *testing.T, module string) {
	suites := readReports(t, reportDir(module))
	require.NotEqual(t, len(suites), 0, "Maven left no report")
	for _, s := range suites {
		t.Run(s.shortName(), func(t *testing.T) {
			for _, c := range s.Cases {
				t.Run(c.Name, func(t *testing.T) { c.judge(t) })
			}
			for line := range strings.Lines(s.printed()) {
				if measured, ok := strings.CutPrefix(line, "MEASURED "); ok {
					t.Log(strings.TrimSpace(measured))
				}
			}
		})
	}
}
