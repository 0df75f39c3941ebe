package main

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
)

// A nameLister asks a cluster for names.
type nameLister func(*admin.Client, context.Context) ([]string, error)

// argumentNames has the lister for each word of a usage line that stands for a name in the cluster.
var argumentNames = map[string]nameLister{
	"TOPIC": (*admin.Client).TopicNames, "GROUP": (*admin.Client).GroupNames, "BASE": (*admin.Client).GroupNames, "USER": userNames,
}

// flagArguments has the word for each flag that takes the name of a topic or a group.
var flagArguments = map[string]string{"topic": "TOPIC", "lite-parent": "TOPIC", "producer": "TOPIC", "consumer": "TOPIC", "group": "GROUP"}

// asksForCompletion reports whether a shell has written the command line. Other lines need not wait for addCompletion.
func asksForCompletion(args []string) bool {
	return slices.Contains(args, cobra.ShellCompRequestCmd) || slices.Contains(args, cobra.ShellCompNoDescRequestCmd)
}

// addCompletion lets the shell complete the names in the arguments and flags of a command.
func addCompletion(cmd *cobra.Command) {
	if cmd.Flag("context") == nil {
		return
	}
	completeFlag(cmd, "context", completeContext)
	completeFlag(cmd, "only", cobra.FixedCompletions([]string{onlyStored, onlyPending}, cobra.ShellCompDirectiveNoFileComp))
	for flag, word := range flagArguments {
		completeFlag(cmd, flag, func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
			return completeNames(cmd, argumentNames[word])
		})
	}
	if cmd.ValidArgsFunction == nil {
		cmd.ValidArgsFunction = completeArgument
	}
}

func completeArgument(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	words := strings.Fields(cmd.Use)[1:]
	if len(args) >= len(words) {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	word := strings.Trim(words[len(args)], "[].")
	switch {
	case argumentNames[word] != nil:
		return completeNames(cmd, argumentNames[word])
	case word == "FILE" || word == "DIR":
		return nil, cobra.ShellCompDirectiveDefault
	}
	return nil, cobra.ShellCompDirectiveNoFileComp
}

func completeNames(cmd *cobra.Command, list nameLister) ([]string, cobra.ShellCompDirective) {
	c, err := clientForCompletion(cmd)
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	defer c.Close()
	names, err := list(c, context.Background())
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	return shellSafe(names), cobra.ShellCompDirectiveNoFileComp
}

func clientForCompletion(cmd *cobra.Command) (_ *admin.Client, err error) {
	if err := locate(cmd); err != nil {
		return nil, err
	}
	f := askFlags{namesrv: flagText(cmd, "namesrv"), credentials: *credentialsOf(cmd)}
	if len(changedFlags(cmd, []string{"http"})) > 0 {
		if f.namesrv, err = nameServersAt(cmd, flagText(cmd, "http")); err != nil {
			return nil, err
		}
	}
	return f.client()
}

// shellSafe drops the names that a shell would expand. Any broker can register any name.
func shellSafe(names []string) []string {
	return slices.DeleteFunc(names, func(name string) bool { return plaintext.ShellWord(name) != name })
}

// completeFlag lets the shell complete the value of a flag, if the command has the flag. An earlier completion stays.
func completeFlag(cmd *cobra.Command, flag string, complete cobra.CompletionFunc) {
	if _, has := cmd.GetFlagCompletionFunc(flag); has || cmd.Flag(flag) == nil {
		return
	}
	if err := cmd.RegisterFlagCompletionFunc(flag, complete); err != nil {
		panic("wheelmq: " + err.Error())
	}
}
