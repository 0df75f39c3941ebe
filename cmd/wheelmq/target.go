package main

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/internal/text/plaintext"
)

// readers are the last words of the commands that change nothing on a server. A command with subcommands only reads too.
var readers = strings.Fields("backup check count describe disk doctor export find get healthcheck histogram lag lateness list msg print show tail watch why")

func changesServer(cmd *cobra.Command) bool {
	onlyShows := flagText(cmd, "dry-run") == "true" || flagText(cmd, "status") == "true"
	return !onlyShows && !cmd.HasSubCommands() && !slices.Contains(readers, cmd.Name())
}

// chooseServer is locate for a command that is about to run. Before a change it names a server that the command line does not
// show. It writes to stderr, because scripts read stdout.
func chooseServer(cmd *cobra.Command, args []string) error {
	namesBroker := cmd.Use == cmd.Name()+" HOST:PORT" || (cmd.Name() == "promote" && (len(args) > 0 || flagText(cmd, "site") != "true"))
	typed := addressOf(cmd) != "" || len(changedFlags(cmd, []string{"store", "controller"})) > 0 || namesBroker
	if err := locateAndWarn(cmd); err != nil || cmd.Flag("context") == nil || typed || !changesServer(cmd) {
		return err
	}
	addr, source := addressOf(cmd), "context "+contextOf(cmd)
	switch {
	case !hasFlag(cmd, "server"):
		addr, source = flagText(cmd, "controller"), "use -a for other controllers"
	case addr != "":
	case os.Getenv(namesrvEnv) != "":
		addr, source = os.Getenv(namesrvEnv), "$"+namesrvEnv
	default:
		addr, source = cmp.Or(flagText(cmd, "http"), new(askFlags).nameServers()), "this machine"
	}
	cmd.PrintErrln(oneLine("server: " + addr + " (" + source + ")"))
	return nil
}

// locateAndWarn is locate, and names the context's user if the environment has another. It does not repeat the variable, which
// may hold a password by mistake.
func locateAndWarn(cmd *cobra.Command) error {
	typedUser := len(changedFlags(cmd, userFlagNames)) > 0
	if err := locate(cmd); err != nil || typedUser || cmd.Flag("context") == nil {
		return err
	}
	if user, other := flagText(cmd, "access-key"), os.Getenv(accessKeyEnv); user != "" && other != "" && other != user {
		cmd.PrintErrln(oneLine("user: " + user + " (context " + contextOf(cmd) + "); $" + accessKeyEnv + " is ignored, use --access-key to override the context"))
	}
	return nil
}

// addressOf returns the address that the command line or a context has given, or "".
func addressOf(cmd *cobra.Command) (addr string) {
	for _, flag := range changedFlags(cmd, addressFlags) {
		addr = cmp.Or(addr, flagText(cmd, flag))
	}
	return addr
}

// sameServer returns the flag that keeps a suggested command from another server, where a job may have the same number.
func sameServer(cmd *cobra.Command) string {
	switch {
	case contextOf(cmd) != "":
		return " --context " + plaintext.ShellWord(contextOf(cmd))
	case addressOf(cmd) != "":
		return " --" + changedFlags(cmd, addressFlags)[0] + " " + plaintext.ShellWord(addressOf(cmd)) + typedTLS(cmd)
	}
	return ""
}
