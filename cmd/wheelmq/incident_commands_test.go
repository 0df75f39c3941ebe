package main

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// advisedCommands has each command that a finding advises and that changes something, with an incident that runs it as printed.
// A finding can have several pieces of advice, so that a row for its kind is not enough.
var advisedCommands = map[string]string{
	"acl grant":                             "a producer lacks a permission",
	"cluster forget":                        "a broker group was decommissioned",
	"config set brokerPermission":           "a broker group is closed",
	"config set enablePropertyFilter":       "SQL92 is disabled",
	"config set fileReservedTime":           "the commit log will expire unread",
	"config set inSyncReplicas":             "a synchronous slave is lost",
	"config set minInSyncReplicas":          "the only slave that may be elected is lost",
	"config set namesrvAddr":                "a name server is missing from a broker's list",
	"config set syncReplication":            "the slave of a RocketMQ 4 pair is lost",
	"config set totalReplicas":              "a slave was removed",
	"controller add":                        "a removed controller returns with an empty disk",
	"controller forget":                     "a slave in a controlled group was removed",
	"controller recover":                    "two of three servers are lost",
	"controller remove":                     "one of three controllers is down",
	"disk accept-loss":                      "the disk takes unread messages",
	"dlq resend":                            "a message exhausts its retries",
	"drain":                                 "a drain is forgotten",
	"groups create":                         "a consumer group is missing",
	"groups resume":                         "a consumer group is paused",
	"groups retry":                          "retries wait after a fix",
	"groups set --broadcast":                "broadcasting is disabled",
	"groups set --consume":                  "a consumer group is switched off",
	"groups set --orderly":                  "a gRPC consumer ignores the order",
	"groups set --set expected.job.time":    "a job takes long",
	"groups set --set expected.offline":     "a batch consumer is offline",
	"groups set --set expected.uncommitted": "a pull consumer keeps its own offsets",
	"groups set --set expected.unordered":   "a consumer does not need the order",
	"groups set --unset max.receive.tps":    "a limit is too low",
	"groups skip":                           "a message is poisoned",
	"jobs resume":                           "a job fails",
	"jobs stop":                             "a job runs",
	"lanes close":                           "a lane is forgotten",
	"lanes open":                            "a closed lane has a consumer",
	"offsets delete":                        "a topic that a job no longer reads will lose messages",
	"parked redrive":                        "the topic of a delayed message is gone",
	"promote --force":                       "a master is lost",
	"topics create":                         "a subscribed topic is misspelled",
	"topics set --perm":                     "a topic is closed",
	"topics set --queues":                   "a shrink hides messages",
	"topics set --set reserve.time":         "a lite topic will expire with the commit log",
	"transactions recheck":                  "a transaction is discarded",
	"users enable":                          "the user of a consumer is disabled",
}

// commandsWithoutIncident says why no incident runs an advised command.
var commandsWithoutIncident = map[string]string{
	"promote":                "the advice only names it, and the operator chooses the slave",
	"promote --site":         "TestSite_PlannedSwitchesLoseAndDoubleNothing runs it, with two sites",
	"promote --site --force": "TestSite_AfterForceTheReturningSiteServesNothing runs it, after it has killed a site",
	"users password":         "only the log advises it",
}

var (
	reportsFindings = regexp.MustCompile(`\.Found\(|health\.(Down|Degraded)|t\.problem\(`)
	advisedCommand  = regexp.MustCompile(`^([a-z]+)(?: ([a-z-]+))?(?: (\w+)=)?`)
	advisedFlags    = regexp.MustCompile(`(?: --(?:(?:un)?set [a-z.]+|[a-z-]+))+`)
	flagsDecide     = regexp.MustCompile(`^(groups set|topics set|promote)$`) // each flag is a remedy of its own
	onlyShows       = regexp.MustCompile(`^(cluster|disk|doctor|groups|lag|lanes|restore|scrub|users|why|config set|\w+ (list|check))$`)
)

func TestIncidents_RunEveryAdvisedCommand(t *testing.T) {
	for command, row := range advisedCommands {
		assert.True(t, incidents[row].cause != nil, "wheelmq %s: there is no incident %q", command, row)
	}
	found := commandsInFindings(t)
	assert.AtLeast(t, len(found), 25, "only this many commands were found")
	for command, file := range found {
		covered := onlyShows.MatchString(command) || advisedCommands[command] != "" || commandsWithoutIncident[command] != ""
		assert.True(t, covered, "%s advises wheelmq %s, which needs a row in advisedCommands", file, command)
	}
}

// commandsInFindings returns the commands within the texts of the files that report findings, each with one such file.
func commandsInFindings(t *testing.T) map[string]string {
	root, found := command(), make(map[string]string)
	require.NoError(t, filepath.WalkDir("../..", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", "cmd", "test", "testing", "tools"}, entry.Name()):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		source := fixture.Text(t, name)
		if !reportsFindings.MatchString(source) {
			return nil
		}
		for line := range strings.Lines(source) {
			code, _, _ := strings.Cut(line, "// ")
			for _, text := range strings.Split(code, "wheelmq ")[1:] {
				words := advisedCommand.FindStringSubmatch(text)
				if words == nil {
					continue
				}
				if cmd, _, err := root.Find(words[1:3]); err == nil && cmd != root {
					path := strings.TrimPrefix(cmd.CommandPath(), root.Name()+" ")
					if flagsDecide.MatchString(path) {
						path += advisedFlags.FindString(text)
					}
					found[either(path == "config set" && words[3] != "", path+" "+words[3], path)] = name
				}
			}
		}
		return nil
	}))
	return found
}

// checkAdvisedCommands holds an incident to what advisedCommands says about it.
func (l *incidentLab) checkAdvisedCommands(test string) {
	for command, row := range advisedCommands {
		if strings.ReplaceAll(row, " ", "_") == test {
			name, flags, _ := strings.Cut(command, " --")
			ran := slices.ContainsFunc(l.pasted, func(line string) bool { return strings.HasPrefix(line, name) && strings.Contains(line, flags) })
			assert.True(l, ran, "the incident has not run wheelmq %s, but only %q", command, l.pasted)
		}
	}
}
