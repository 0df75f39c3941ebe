// Command wheelmq is the server: name server and broker in one static binary.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/internal/text/plaintext"
)

func main() { os.Exit(run(translateArgs(os.Args), os.Stdout, os.Stderr)) }

// run executes one command line and returns its exit code. An error becomes one line on stderr.
func run(args []string, stdout, stderr io.Writer) int {
	cmd := command(args...)
	if asksForCompletion(args) {
		eachCommand(cmd, addCompletion)
	}
	cmd.SetArgs(args)
	cmd.SetOut(stdout)
	cmd.SetErr(stderr)
	verbUsage := readVerbAsName(cmd, args)
	if ran, err := cmd.ExecuteC(); err != nil {
		err = suggest(ran, err)
		if exitCodeOf(err) == exitUnreachable && hasFlag(ran, "server") && tlsOf(ran) == (tlsFlags{}) && hungUp.MatchString(err.Error()) {
			err = fmt.Errorf("%w; if the server needs TLS, pass --tls", err)
		}
		if verbUsage != "" {
			err = fmt.Errorf("%w; or did you mean %s?", err, verbUsage)
		}
		fmt.Fprintln(stderr, "wheelmq: "+oneLine(errorText(err)))
		return exitCodeOf(err)
	}
	return 0
}

// builders make the commands below the root, by name.
type builders map[string]func() *cobra.Command

// A commandGroup is a section of the root's help.
type commandGroup struct {
	title string
	builders
}

func commandGroups() []commandGroup {
	serving := func(name, short string, p parts) func() *cobra.Command {
		return func() *cobra.Command { return serveCommand(name, short, p) }
	}
	return []commandGroup{
		{"Servers:", builders{
			"serve":   serving("serve", "Run name server and broker in one process", parts{}),
			"broker":  serving("broker", "Run a broker alone, registered with namesrvAddr", parts{withoutNameServer: true}),
			"namesrv": serving("namesrv", "Run a name server alone", parts{withoutBroker: true}),
			"proxy":   serving("proxy", "Run the gRPC proxy alone, in front of any RocketMQ", parts{withoutNameServer: true, withoutBroker: true}),

			"controller": controllerCommand, "healthcheck": healthcheckCommand, "config": configCommand,
			"backup": backupCommand, "restore": restoreCommand, "scrub": scrubCommand, "disk": diskCommand,
		}},
		{"Daily work, on any RocketMQ:", builders{
			"topics": topicsCommand, "groups": groupsCommand, "lag": lagCommand, "offsets": offsetsCommand, "users": usersCommand,
			"acl": aclCommand, "send": sendCommand, "tail": tailCommand, "export": exportCommand, "import": importCommand,
			"msg": msgCommand, "why": whyCommand, "doctor": doctorCommand,
		}},
		{"Pending and stored messages:", builders{
			"timers": timersCommand, "parked": parkedCommand, "dlq": dlqCommand, "resend": resendCommand, "jobs": jobsCommand,
			"lanes": lanesCommand, "store": storeCommand,
		}},
		{"Replicas and broker groups:", builders{
			"cluster": clusterCommand, "grow": growCommand, "drain": drainCommand, "promote": promoteCommand, "demote": demoteCommand,
		}},
	}
}

// command returns the root. If the first of args names a command, the root lacks the others, which take milliseconds to build.
func command(args ...string) *cobra.Command {
	root := &cobra.Command{
		Use: "wheelmq", Short: "A RocketMQ-compatible server", Version: version, SilenceUsage: true, SilenceErrors: true,
		Args: cobra.NoArgs, RunE: wantsCommand("serve"),
	}
	root.PersistentPreRunE = chooseServer
	root.SetVersionTemplate("wheelmq {{.Version}}\n")
	groups := commandGroups()
	named := len(args) > 0 && slices.ContainsFunc(groups, func(g commandGroup) bool { return g.builders[args[0]] != nil })
	for _, group := range groups {
		root.AddGroup(&cobra.Group{ID: group.title, Title: group.title})
		for name, build := range group.builders {
			if !named || name == args[0] {
				cmd := build()
				cmd.GroupID = group.title
				root.AddCommand(cmd)
			}
		}
	}
	root.AddCommand(contextCommand(), versionCommand(), manualCommand())
	eachCommand(root, showArgs)
	eachCommand(root, readDecimals)
	eachCommand(root, acceptSpellings)
	return root
}

// wantsCommand is the work of a command that has only subcommands.
func wantsCommand(example string) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, _ []string) error {
		return errors.Join(cmd.Help(), errors.New("name a command, for example wheelmq "+example))
	}
}

// eachCommand visits the subcommands of a command at any depth, and then the command.
func eachCommand(cmd *cobra.Command, visit func(*cobra.Command)) {
	for _, sub := range cmd.Commands() {
		eachCommand(sub, visit)
	}
	visit(cmd)
}

// showArgs appends the usage line to cobra's errors about the number of arguments.
func showArgs(cmd *cobra.Command) {
	if args := cmd.Args; args != nil && strings.Contains(cmd.Use, " ") {
		cmd.Args = func(cmd *cobra.Command, words []string) error {
			if err := args(cmd, words); err != nil {
				return fmt.Errorf("%w: want %s", err, cmd.UseLine())
			}
			return nil
		}
	}
}

// oneLine joins the lines of a text, so that a supervisor's log shows all of it.
func oneLine(text string) string {
	var lines []string
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, line)
		}
	}
	return plaintext.Line(strings.Join(lines, "; "))
}
