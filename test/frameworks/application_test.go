package frameworks

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

// application is a running JVM. It sends each line of its input as a message, and prints "@ GROUP BODY" for each message
// that it has consumed.
type application struct {
	t      *testing.T
	groups []string
	input  io.Writer
	output string // the path of the file that receives it
	ended  <-chan error
}

// build compiles the application, and returns its classpath.
func (f framework) build(t *testing.T) string {
	args := []string{"-P" + f.class, "-Dapplication=" + f.class, "-Dartifact.version=" + f.version}
	project, err := peer.BuildMaven(t.Context(), filepath.Join("testdata", "java"), args...)
	if err != nil && f.optional && f.isMissingIn(err.Error()) {
		t.Skipf("the Maven repository has no %s %s", f.artifact, f.version)
	}
	require.NoError(t, err)
	return project.Classpath
}

// isMissingIn reports whether Maven's output says that the repository lacks the artifact. The second wording is that of a
// cached failure.
func (f framework) isMissingIn(output string) bool {
	jar := regexp.QuoteMeta(f.artifact + ":jar:" + f.version)
	return regexp.MustCompile(`Could not find artifact \S+:` + jar + `|` + jar + ` was not found in`).MatchString(output)
}

func (f framework) start(t *testing.T, classpath, nameServer string) *application {
	home := t.TempDir()
	output := require.Value(os.Create(filepath.Join(home, "output")))(t)
	defer output.Close()
	cmd := peer.JavaClient(t.Context(), home, classpath, "-Dframeworks.nameServer="+nameServer, "frameworks."+f.class)
	cmd.Stdout, cmd.Stderr = output, output
	input := require.Value(cmd.StdinPipe())(t)
	require.NoError(t, cmd.Start())
	ended := make(chan error, 1)
	go func() {
		ended <- cmd.Wait()
		close(ended)
	}()
	a := &application{t: t, groups: f.groups, input: input, output: output.Name(), ended: ended}
	t.Cleanup(func() {
		<-ended // the end of the test's context kills the process
		if t.Failed() {
			for _, group := range f.groups {
				t.Logf("%s consumed %v", group, a.consumed(group))
			}
			t.Logf("end of the application's output:\n%s", peer.LastLines(a.printed()))
		}
	})
	return a
}

func (a *application) send(body string) {
	require.Value(io.WriteString(a.input, body+"\n"))(a.t)
}

func (a *application) printed() string { return string(require.Value(os.ReadFile(a.output))(a.t)) }

// consumed returns the bodies that a group has consumed, with any duplicates.
func (a *application) consumed(group string) (bodies []string) {
	for line := range strings.Lines(a.printed()) {
		if body, found := strings.CutPrefix(line, "@ "+group+" "); found {
			bodies = append(bodies, strings.TrimSpace(body))
		}
	}
	return bodies
}

func (a *application) consumedByAll(bodies []string) bool {
	for _, group := range a.groups {
		got := a.consumed(group)
		if slices.ContainsFunc(bodies, func(body string) bool { return !slices.Contains(got, body) }) {
			return false
		}
	}
	return true
}

// await waits for a condition, and fails immediately if the application exits.
func (a *application) await(what string, done func() bool) {
	a.t.Helper()
	await.Until(a.t, what, func() bool {
		select {
		case err := <-a.ended:
			a.t.Fatalf("the application exited while the test waited for %s: %v", what, err)
		case <-time.After(250 * time.Millisecond):
		}
		return done()
	})
}
