package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

var (
	// documented matches a command in a code span, or at the start of a line of a code block.
	documented = regexp.MustCompile("(?m)`wheelmq ([^`]+)`|^ *(?:\\$ )?wheelmq (.+)")
	shellWord  = regexp.MustCompile(`'[^']*'|"[^"]*"|\S+`)
	// commandName does not match placeholders, such as ID.
	commandName = regexp.MustCompile(`^[a-z]+$`)
)

// checkLine returns an error if the words after "wheelmq" name a command or a flag that does not exist.
func checkLine(root *cobra.Command, line string) error {
	words := shellWord.FindAllString(line, -1)
	endsCommand := func(w string) bool { return w == "…" || strings.ContainsAny(w[:1], "#|&>") }
	if end := slices.IndexFunc(words, endsCommand); end >= 0 {
		words = words[:end]
	}
	cmd, rest, err := root.Find(translateArgs(append([]string{"wheelmq"}, words...)))
	if err != nil {
		return err
	}
	if len(rest) > 0 && commandName.MatchString(rest[0]) && !strings.Contains(cmd.Use, " ") {
		return fmt.Errorf("%s has no command %s", cmd.CommandPath(), rest[0])
	}
	cmd.InitDefaultHelpFlag()
	for _, word := range rest {
		name, _, _ := strings.Cut(strings.Trim(word, "[]"), "=")
		long, isLong := strings.CutPrefix(name, "--")
		short, isShort := strings.CutPrefix(name, "-")
		unknownLong := isLong && long != "" && cmd.Flag(long) == nil
		unknownShort := isShort && !isLong && len(short) == 1 && cmd.Flags().ShorthandLookup(short) == nil
		if unknownLong || unknownShort {
			return fmt.Errorf("%s has no flag %s", cmd.CommandPath(), name)
		}
	}
	return nil
}

func TestDocs_NameExistingCommandsAndFlags(t *testing.T) {
	root := command()
	root.InitDefaultCompletionCmd()
	for _, wrong := range []string{"timer list", "timers lists", "timers list --kyes k", "drain b --stop", "lag -z", "cluster forgot b"} {
		assert.Error(t, checkLine(root, wrong), "wheelmq %s passes", wrong)
	}
	pages, _ := filepath.Glob("../../docs/*/*.md") // the pattern is valid
	checked := 0
	for _, page := range append(pages, "../../README.md", "../../README.zh-CN.md") {
		text := must(os.ReadFile(page))(t)
		for _, found := range documented.FindAllStringSubmatch(strings.ReplaceAll(string(text), "\\\n", " "), -1) {
			line := found[1] + found[2]
			if line == "changes <brokerName>" { // a salt in formats.md
				continue
			}
			checked++
			assert.NoError(t, checkLine(root, line), "%v, %v", filepath.Base(page), line)
		}
	}
	assert.AtLeast(t, checked, 100, "found only this many command lines")
}
