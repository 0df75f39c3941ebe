package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

var (
	// A command within a sentence ends at punctuation, or at a word that no command has.
	printedCommand = regexp.MustCompile(`wheelmq (.+?)(?: (?:shows?|lists|skips|replaces|makes|discards|to|and|or|on|if|with)\b|[,;.] |\.?$)`)
	showingCommand = regexp.MustCompile(`^(doctor|cluster|disk|lanes|scrub|users|parked( list)?|jobs list|transactions( list)?( --topic \S+)?|lag( \S+)?|groups \S+|drain \S+ --status)$`)
	// Advice may name a command for which only the operator knows the arguments.
	namedCommand = regexp.MustCompile(`^(config set|drain|promote|restore --check|topics create)$`)
)

// commandsIn returns the commands within pieces of advice, without the program's name.
func commandsIn(advice ...string) (commands []string) {
	for _, text := range advice {
		for _, found := range printedCommand.FindAllStringSubmatch(text, -1) {
			if !slices.Contains(commands, found[1]) && !namedCommand.MatchString(found[1]) {
				commands = append(commands, found[1])
			}
		}
	}
	return commands
}

func changesSomething(command string) bool { return !showingCommand.MatchString(command) }

// inspect runs the commands that only show something. Their exit codes may report the incident, but not a wrong use.
func (i incident) inspect(l *incidentLab, commands []string) {
	for _, command := range commands {
		if !changesSomething(command) && command != "doctor" { // awaitFirst runs doctor
			code, said := execute(strings.Fields(command + l.at)...)
			assert.True(l, code != 1 && code != exitNotFound, "wheelmq %s exits with %d: %s", command, code, said)
		}
	}
}

// follow runs the command that the row has chosen. Each of the others needs a row of the same alarm that chooses it.
func (i incident) follow(l *incidentLab, commands []string) {
	changes := lists.Where(commands, changesSomething)
	for _, command := range changes {
		covered := false
		for _, other := range incidents {
			covered = covered || (i.sharesAlarm(other) && other.choice(changes) == command)
		}
		assert.True(l, covered, "no row runs wheelmq %s", command)
	}
	if i.paste || i.pastes != "" {
		i.runChoice(l, commands)
	}
}

func (i incident) runChoice(l *incidentLab, commands []string) {
	l.Helper()
	chosen := i.choice(lists.Where(commands, changesSomething))
	require.NotEqual(l, chosen, "", "the advice has only %q", commands)
	for placeholder, value := range l.placeholders {
		chosen = strings.ReplaceAll(chosen, placeholder, value)
	}
	at := l.at
	if strings.HasPrefix(chosen, "controller ") { // it names its controller, and needs only the credentials
		at = strings.TrimPrefix(l.at, l.unsigned)
	}
	words := shellWords(chosen + at)
	code, said := execute(words...)
	if strings.Contains(said, "pass --yes") || strings.Contains(said, "add --yes") { // it has only said what it would do
		code, said = execute(append(words, "--yes")...)
	}
	require.Equal(l, code, 0, "wheelmq %s: %s", chosen, said)
	l.pasted = append(l.pasted, chosen)
}

func shellWords(line string) []string {
	return lists.Map(shellWord.FindAllString(line, -1), func(word string) string { return strings.ReplaceAll(word, "'", "") })
}

func (i incident) choice(changes []string) string {
	for _, command := range slices.Backward(changes) {
		if i.paste || (i.pastes != "" && strings.HasPrefix(command, i.pastes)) {
			return command
		}
	}
	return ""
}

func (i incident) sharesAlarm(other incident) bool {
	return (i.kind != "" && i.kind == other.kind) ||
		slices.ContainsFunc(strings.Fields(i.alerts), func(name string) bool { return slices.Contains(strings.Fields(other.alerts), name) })
}

// paste runs the last command of a piece of advice that changes something.
func (l *incidentLab) paste(advice string) {
	l.Helper()
	incident{paste: true}.runChoice(l, commandsIn(advice))
}

// awaitAdvice waits until doctor prints a match of a regular expression, and returns the match.
func (l *incidentLab) awaitAdvice(pattern string) (found string) {
	l.Helper()
	var said string
	if !l.poll(func() bool {
		_, said = execute(strings.Fields("doctor" + l.at)...)
		found = regexp.MustCompile(pattern).FindString(said)
		return found != ""
	}) {
		l.Fatalf("doctor does not print %q, but\n%s", pattern, said)
	}
	return found
}

func TestCommandsIn(t *testing.T) {
	for advice, want := range map[string]string{
		"restart its members; wheelmq lag billing shows who owns each queue":                    "lag billing",
		"fix the topics shown by wheelmq parked list, then run wheelmq parked redrive --all":    "parked list|parked redrive --all",
		"To resume it, run wheelmq groups set billing --set max.receive.tps=5.":                 "groups set billing --set max.receive.tps=5",
		"replay them: wheelmq offsets reset billing orders --to 2027-01-03T13:00:00.5Z; or not": "offsets reset billing orders --to 2027-01-03T13:00:00.5Z",
		"correct the filter": "",
	} {
		assert.Equal(t, strings.Join(commandsIn(advice), "|"), want)
	}
}
