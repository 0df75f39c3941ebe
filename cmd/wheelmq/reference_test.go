package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/wheelmq/wheelmq/internal/testing/page"
)

// sharedFrom is the number of commands from which a flag is explained only once.
const sharedFrom = 5

const flagTableHead = "\n| flag | default | meaning |\n|---|---|---|\n"

func TestReference_Commands(t *testing.T) {
	commands := commandsBelow(command())
	shared := sharedFlagRows(commands)
	var text strings.Builder
	for _, cmd := range commands {
		text.WriteString(commandSection(cmd, shared))
	}
	text.WriteString("\n## Shared flags\n" + flagTableHead)
	for _, name := range slices.Sorted(maps.Keys(shared)) {
		text.WriteString(shared[name])
	}
	page.EndsWith(t, "../../docs/reference/commands.md", text.String())
}

func commandsBelow(parent *cobra.Command) (commands []*cobra.Command) {
	for _, cmd := range parent.Commands() {
		if cmd.IsAvailableCommand() {
			commands = append(commands, cmd)
			commands = append(commands, commandsBelow(cmd)...)
		}
	}
	return commands
}

// flagRows returns a row of a table for each flag that a command declares, by the flag's name.
func flagRows(cmd *cobra.Command) map[string]string {
	rows := make(map[string]string)
	cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
		if flag.Hidden {
			return
		}
		value, usage := pflag.UnquoteUsage(flag)
		name := strings.TrimSpace("--" + flag.Name + " " + value)
		if flag.Shorthand != "" {
			name = "-" + flag.Shorthand + ", " + name
		}
		initial := flag.DefValue
		if slices.Contains([]string{"false", "0", "0s", "[]"}, initial) {
			initial = ""
		}
		rows[flag.Name] = fmt.Sprintf("| `%s` | %s | %s |\n", name, initial, strings.ReplaceAll(usage, "|", `\|`))
	})
	return rows
}

// sharedFlagRows returns the most frequent row of each flag that many commands have.
func sharedFlagRows(commands []*cobra.Command) map[string]string {
	uses := make(map[string]int)
	shared := make(map[string]string)
	for _, cmd := range commands {
		for name, row := range flagRows(cmd) {
			uses[row]++
			if uses[row] >= sharedFrom && uses[row] > uses[shared[name]] {
				shared[name] = row
			}
		}
	}
	return shared
}

func commandSection(cmd *cobra.Command, shared map[string]string) string {
	help := strings.Join([]string{"Usage: " + cmd.UseLine(), cmp.Or(cmd.Long, cmd.Short), cmd.Example}, "\n\n")
	text := fmt.Sprintf("\n## %s\n\n```text\n%s\n```\n", cmd.CommandPath(), strings.TrimSpace(help))
	var ownRows, sharedNames []string
	rows := flagRows(cmd)
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		if rows[name] == shared[name] {
			sharedNames = append(sharedNames, "`--"+name+"`")
		} else {
			ownRows = append(ownRows, rows[name])
		}
	}
	if len(ownRows) > 0 {
		text += flagTableHead + strings.Join(ownRows, "")
	}
	if len(sharedNames) > 0 {
		text += "\n[Shared flags](#shared-flags): " + strings.Join(sharedNames, ", ") + ".\n"
	}
	if cmd.HasAvailableInheritedFlags() {
		text += "\nIt inherits the flags for the server and the output from its parent.\n"
	}
	return text
}
