package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
)

const contextEnv = "WHEELMQ_CONTEXT"

// appliedContext is the annotation of --context that names the context whose flags the command has taken.
const appliedContext = "applied"

// userFlagNames are given together, so a context adds neither if the command line has one.
var userFlagNames = []string{"access-key", "secret-key"}

// applyContext sets the flags that the command line lacks from the chosen context. A context's credentials go only to its
// own address, and to the servers that are reported there.
func applyContext(cmd *cobra.Command) error {
	if err := refuseEmpty(cmd, "context"); err != nil {
		return err
	}
	elsewhere := changedFlags(cmd, append([]string{"store", "controller"}, addressFlags...))
	name := flagText(cmd, "context")
	onlyControllers := slices.Equal(elsewhere, []string{"controller"})
	// Credentials in the environment were meant for the typed controllers.
	hasUser := len(changedFlags(cmd, userFlagNames)) > 0 || (name == "" && onlyControllers && os.Getenv(accessKeyEnv) != "")
	switch {
	case name != "" && len(elsewhere) > 0 && elsewhere[0] != "controller":
		return fmt.Errorf("--context and --%s are mutually exclusive: specify only one address", elsewhere[0])
	case name == "" && len(elsewhere) > 0 && (!onlyControllers || !contextHasControllers(cmd)):
		return nil
	}
	name = cmp.Or(name, os.Getenv(contextEnv))
	if name == "" && os.Getenv(namesrvEnv) != "" {
		return nil
	}
	file, err := loadContexts()
	if err != nil {
		return err
	}
	name = cmp.Or(name, file.Current)
	file.warnOfUnknown(cmd, name)
	if name == "" {
		return nil
	}
	saved, err := file.find(name)
	if err != nil {
		return err
	}
	for flag, value := range saved {
		if !hasFlag(cmd, flag) || cmd.Flag(flag).Changed || (hasUser && slices.Contains(userFlagNames, flag)) {
			continue
		}
		if err := cmd.Flags().Set(flag, value); err != nil {
			return fmt.Errorf("%s: %w", file.path, err)
		}
	}
	if hasFlag(cmd, "server") && addressOf(cmd) == "" { // the command would go to this machine
		if err := cmp.Or(file.requireServer(name), cmd.Flags().Set("server", saved.address())); err != nil {
			return err
		}
	}
	return cmd.Flags().SetAnnotation("context", appliedContext, []string{name})
}

// contextOf returns the name of the context whose flags the command has taken, or "".
func contextOf(cmd *cobra.Command) string {
	return strings.Join(cmd.Flag("context").Annotations[appliedContext], "")
}

// withContext adds --context to some commands within a text, because they may be run in a shell where it is not current.
// commands has one a line.
func withContext(cmd *cobra.Command, text, commands string) string {
	for command := range strings.SplitSeq(commands, "\n") {
		if command != "" && contextOf(cmd) != "" {
			text = strings.Replace(text, command, command+" --context "+plaintext.ShellWord(contextOf(cmd)), 1)
		}
	}
	return text
}

func addContextToRemedies(cmd *cobra.Command, problems []replica.Problem) {
	for i, p := range problems {
		problems[i].Remedy = withContext(cmd, p.Remedy, p.Command)
	}
}

func contextCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "context", Short: "Manage saved cluster addresses and credentials", Args: cobra.NoArgs,
		Long: "List the saved contexts. A command without an address flag uses --context, $" + contextEnv + ",\n" +
			"$" + namesrvEnv + ", or the current context, in that order.",
		Example: "  wheelmq context add prod https://mq.example.com:9878 --access-key ops\n  wheelmq lag --context prod",
		RunE:    listContexts,
	}
	cmd.PersistentFlags().Bool("json", false, "print the contexts as JSON")
	use := changeContexts("use [NAME]", "Set the current context, or unset it if NAME is omitted",
		cobra.MaximumNArgs(1), useContext)
	cmd.AddCommand(addContextCommand(), use, changeContexts("delete NAME", "Delete a context", cobra.ExactArgs(1), deleteContext))
	return cmd
}

// listContexts prints the contexts with the given names, or all of them.
func listContexts(cmd *cobra.Command, names []string) error {
	file, err := loadContexts()
	if err != nil {
		return err
	}
	type row struct {
		Name    string `json:"name"`
		Server  string `json:"server"`
		User    string `json:"user,omitempty"`
		Current bool   `json:"current"`
	}
	if len(names) == 0 {
		names = file.names()
	}
	file.warnOfUnknown(cmd, names...)
	rows := []row{}
	for _, name := range names {
		saved, err := file.find(name)
		if err != nil {
			return err
		}
		rows = append(rows, row{name, saved.address(), saved["access-key"], name == file.Current})
	}
	return printResult(cmd, rows, func(out *table) {
		out.row("CONTEXT", "SERVER", "USER", "IN USE")
		for _, r := range rows {
			out.row(r.Name, r.Server, orDash(r.User), either(r.Current, "yes", "-"))
		}
	})
}

// changeContexts returns a command that edits the file of contexts, and prints what edit says of it.
func changeContexts(
	use, short string, args cobra.PositionalArgs, edit func(*cobra.Command, *contextFile, []string) (string, error),
) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Args: args, ValidArgsFunction: completeContext,
		RunE: func(cmd *cobra.Command, args []string) error {
			file, err := loadContexts()
			if err != nil {
				return err
			}
			done, err := edit(cmd, file, args)
			if err != nil {
				return err
			}
			if err := file.save(); err != nil {
				return fmt.Errorf("cannot save the contexts: %w", err)
			}
			if wantsJSON(cmd) {
				return listContexts(cmd, nil)
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), plaintext.Line(done))
			return err
		},
	}
}

func useContext(_ *cobra.Command, file *contextFile, args []string) (string, error) {
	if len(args) == 0 {
		file.Current = ""
		return "no context is in use", nil
	}
	saved, err := file.find(args[0])
	file.Current = args[0]
	done := "commands without an address now connect to " + saved.address()
	for _, name := range []string{contextEnv, namesrvEnv} {
		if os.Getenv(name) != "" {
			done += ", but not while $" + name + " is set"
		}
	}
	return done, cmp.Or(err, file.requireServer(args[0]))
}

func deleteContext(_ *cobra.Command, file *contextFile, args []string) (string, error) {
	_, err := file.find(args[0])
	delete(file.Contexts, args[0])
	if file.Current == args[0] {
		file.Current = ""
	}
	return "the context " + args[0] + " was deleted", err
}

func addContextCommand() *cobra.Command {
	var credentials credentialFlags
	cmd := changeContexts("add NAME ADDRESS", "Save an address with its credentials, or replace a context", cobra.ExactArgs(2),
		func(cmd *cobra.Command, file *contextFile, args []string) (string, error) {
			name := args[0]
			if plaintext.ShellWord(name) != name {
				return "", fmt.Errorf("invalid context name %q: use letters, digits and dashes, which need no quotes in a shell", name)
			}
			if _, err := parseAddress(args[1]); err != nil {
				return "", fmt.Errorf("invalid address: %w", err)
			}
			saved, err := contextFromFlags(cmd, &credentials)
			if err != nil {
				return "", err
			}
			saved["server"] = args[1]
			verb := either(file.Contexts[name] != nil, "replaced", "saved")
			file.Contexts[name] = saved
			return verb + " in " + file.path + "; pass --context " + name + ", or run wheelmq context use " + name, nil
		})
	cmd.Long = "Save an address with a user, a token and TLS flags. ADDRESS is a name server, or the HTTP port of any server,\n" +
		"as host:port or URL. With --access-key, the password comes from --secret-key, $" + secretKeyEnv + " or a prompt.\n" +
		"The password is stored in plaintext, in a file that only you can read."
	credentials.addFlags(cmd)
	addTokenFlag(cmd, new(string))
	return cmd
}

// contextFromFlags returns the flags that were given, with the user's password and with paths that hold in any directory.
func contextFromFlags(cmd *cobra.Command, credentials *credentialFlags) (saved savedContext, err error) {
	saved = make(savedContext)
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		saved[flag.Name] = flag.Value.String()
		if flag.Annotations[cobra.BashCompFilenameExt] != nil {
			var failed error
			saved[flag.Name], failed = filepath.Abs(saved[flag.Name])
			err = errors.Join(err, failed)
		}
	})
	delete(saved, "json")
	if _, failed := credentials.tls.config(); cmp.Or(err, failed) != nil {
		return nil, cmp.Or(err, failed)
	}
	if credentials.accessKey == "" && credentials.secretKey == "" {
		return saved, nil
	}
	if stdin := int(os.Stdin.Fd()); cmp.Or(credentials.secretKey, os.Getenv(secretKeyEnv)) == "" && term.IsTerminal(stdin) {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
		defer stop()
		if credentials.secretKey, err = askHidden(ctx, cmd.ErrOrStderr(), stdin, "Password: "); err != nil {
			return nil, err
		}
	}
	saved["access-key"], saved["secret-key"], err = credentials.user()
	return saved, err
}

func completeContext(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	file, err := loadContexts()
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	return shellSafe(file.names()), cobra.ShellCompDirectiveNoFileComp
}
