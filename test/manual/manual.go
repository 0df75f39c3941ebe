// Package manual reads commands from the pages of the manual, so that a test runs what a reader would type.
package manual

import (
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// A Text is a page or a part of one. Its methods fail the test if the page lacks what they look for.
type Text struct {
	tb   testing.TB
	name string
	text string
}

// Page reads a page, such as "docs/runbooks/no-master.md".
func Page(tb testing.TB, path string) Text {
	tb.Helper()
	_, file, _, _ := runtime.Caller(0)
	root := "../.." // the suites are directly below test/
	if filepath.IsAbs(file) {
		root = filepath.Join(filepath.Dir(file), root)
	}
	return Text{tb, path, fixture.Text(tb, filepath.Join(root, path))}
}

func (t Text) String() string { return t.text }

var (
	heading = regexp.MustCompile(`^(#+) (.*)\n`)
	// code matches a fenced block, which may be indented under a step, or inline code.
	code = regexp.MustCompile("(?ms)^( *)```(\\w*)\n(.*?)^ *```$|`([^`]+)`")
)

// Section returns the text under a heading, with its subsections.
func (t Text) Section(title string) Text {
	t.tb.Helper()
	var text strings.Builder
	level, fenced := 0, false
	for line := range strings.Lines(t.text) {
		fenced = fenced != strings.HasPrefix(line, "```")
		h := heading.FindStringSubmatch(line)
		isHeading := h != nil && !fenced
		if isHeading && len(h[1]) <= level {
			break
		}
		if level > 0 {
			text.WriteString(line)
		} else if isHeading && h[2] == title {
			level = len(h[1])
		}
	}
	require.True(t.tb, level > 0, "%s has no heading %q", t.name, title)
	return Text{t.tb, t.name + "#" + title, text.String()}
}

// Step returns an item of the first numbered list that has this number.
func (t Text) Step(number int) Text {
	t.tb.Helper()
	step := regexp.MustCompile(`(?m)^` + strconv.Itoa(number) + `\. .*\n(?:\n?  .*\n)*`).FindString(t.text)
	require.True(t.tb, step != "", "%s has no step %d", t.name, number)
	return Text{t.tb, t.name + ", step " + strconv.Itoa(number), step}
}

// Row returns the other cells of the table row whose first cell contains these words.
func (t Text) Row(words string) Text {
	t.tb.Helper()
	var rows []string
	for line := range strings.Lines(t.text) {
		cells, isRow := strings.CutPrefix(strings.TrimSpace(line), "| ")
		if first, others, _ := strings.Cut(cells, " | "); isRow && strings.Contains(first, words) {
			rows = append(rows, others)
		}
	}
	require.True(t.tb, len(rows) == 1, "%s has %d rows for %q", t.name, len(rows), words)
	return Text{t.tb, t.name + ", row " + strconv.Quote(words), rows[0]}
}

// Code returns the inline code and the shell blocks in their order. The pairs in fill are a placeholder or a host name of the
// page and what a reader types in its place.
func (t Text) Code(fill ...string) (all []string) {
	replacer := strings.NewReplacer(fill...)
	for _, m := range code.FindAllStringSubmatch(t.text, -1) {
		indent, language, block, inline := m[1], m[2], m[3], m[4]
		if inline != "" {
			all = append(all, replacer.Replace(strings.Join(strings.Fields(inline), " ")))
		} else if language == "sh" {
			all = append(all, replacer.Replace(strings.ReplaceAll("\n"+block, "\n"+indent, "\n")[1:]))
		}
	}
	return all
}

// Commands returns the lines of Code that run wheelmq or mqadmin, as a shell would read them.
func (t Text) Commands(fill ...string) (commands []string) {
	for _, piece := range t.Code(fill...) {
		for line := range strings.Lines(strings.ReplaceAll(piece, "\\\n", "")) {
			if strings.HasPrefix(line, "wheelmq ") || strings.HasPrefix(line, "mqadmin ") {
				commands = append(commands, strings.TrimSpace(line))
			}
		}
	}
	return commands
}

// Command returns the first of Commands that contains these words, as the page prints them.
func (t Text) Command(words string, fill ...string) string {
	t.tb.Helper()
	for i, command := range t.Commands() {
		if strings.Contains(command, words) {
			return t.Commands(fill...)[i]
		}
	}
	t.tb.Fatalf("%s has no command with %q", t.name, words)
	return ""
}

// Setting returns the first inline code that gives a value to this key, such as "minInSyncReplicas=1".
func (t Text) Setting(key string) string {
	t.tb.Helper()
	for _, piece := range t.Code() {
		if strings.HasPrefix(piece, key+"=") {
			return piece
		}
	}
	t.tb.Fatalf("%s does not set %s", t.name, key)
	return ""
}
