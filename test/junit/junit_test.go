// Package junit_test runs the tests of the JUnit 5 extension with Maven, against the binary under test.
// Each of them is a subtest.
package junit_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
)

// project is the folder of the Maven project.
const project = "../../java"

const module = "wheelmq-junit5"

var reportDir = filepath.Join(project, module, "target", "surefire-reports")

func TestMaven(t *testing.T) {
	peer.RequireJava(t)
	peer.OnlyOurs(t, "the extension starts WheelMQ only")
	t.Run("Java 8", func(t *testing.T) {
		// The excluded test compiles the server.
		run(t, "-Djvm="+peer.Java8(t), "-pl", module, "-Dtest=*Test,!BinaryTest#checkout_isBuilt*", "test")
	})
	t.Run("default JDK", func(t *testing.T) {
		suite.Nightly(t)
		run(t, "verify")
	})
}

// run runs Maven, and reports each Java test as a subtest.
func run(t *testing.T, args ...string) {
	t.Helper()
	require.NoError(t, os.RemoveAll(reportDir))
	cmd := peer.Maven(t.Context(), project, "-Dmaven.test.failure.ignore=true", "-Dstyle.color=never",
		fmt.Sprint("-Dwheelmq.requestMillis=", await.Request.Milliseconds()))
	cmd.Args = append(cmd.Args, args...)
	cmd.Env = append(cmd.Env, "WHEELMQ_BIN="+require.Value(peer.Binary())(t))
	log, err := cmd.CombinedOutput()
	assert.NoError(t, err, "mvn:\n%s", log)
	judge(t)
}

func judge(t *testing.T) {
	suites := readReports(t, reportDir)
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
