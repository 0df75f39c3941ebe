// Package readme_test runs the commands and programs of the README and the manual as a reader would.
package readme_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
)

// snippet returns the first code block below a heading of a page.
func snippet(t *testing.T, page, heading string) string {
	t.Helper()
	block := codeBlock.FindStringSubmatch(section(t, readPage(t, page), heading))
	require.True(t, block != nil, "%s has no code below %q", page, heading)
	return block[2]
}

const embeddingProgram = `
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/wheelmq/wheelmq"
	"github.com/wheelmq/wheelmq/config"
)

func main() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "wheelmq-readme-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
SNIPPET
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("address", mq.NameServerAddr())
	if err := mq.Close(ctx); err != nil {
		log.Fatal(err)
	}
}
`

func TestEmbeddingSnippet_Starts(t *testing.T) {
	suite.Nightly(t)
	t.Parallel()
	peer.OnlyOurs(t, "only this server can be embedded")
	program := strings.Replace(embeddingProgram, "SNIPPET", snippet(t, "docs/reference/packages.md", "Embed the server"), 1)
	out := runIn(t, root, "go", "run", fixture.File(t, "main.go", program))
	assert.Contains(t, out, "address 127.0.0.1:", "printed")
}

// runIn returns the output of a program, which must succeed.
func runIn(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s\n%s", cmd, out)
	return string(out)
}
