package main

import (
	"errors"
	"fmt"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/internal/text/plural"
)

func transactionsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "transactions", Short: "List, recheck or dismiss discarded transactions", Args: noArgs,
		Long: "List the transactions that a broker discarded because their producer neither committed nor rolled them back.\n" +
			"They are listed until they are rechecked or dismissed, or until retention deletes them.\n\n" +
			"Exit codes: 0 success, 3 no such topic or transaction, 6 server unreachable, 1 other error.",
	}
	t := newAdminClient(cmd)
	cmd.PersistentFlags().Var(new(onceFlag), "producer", "only the transactions of this producer group")
	list := &cobra.Command{Use: "list", Short: "List discarded transactions", Args: suggestTopicFlag}
	for _, c := range []*cobra.Command{cmd, list} {
		c.Flags().Var(new(onceFlag), "topic", "only the transactions of this topic")
		addPaging(c)
		c.RunE = performing(t, operations.ListDiscarded, (*table).discarded)
	}
	recheck := &cobra.Command{
		Use: "recheck TOPIC", Short: "Restart the checks of discarded transactions",
		Long: "Restart the checks of a topic's discarded transactions. A message is delivered only if its producer then commits it.",
		RunE: performing(t, operations.RecheckDiscarded, func(out *table, got *operations.HandledTransactions) {
			out.row("restarted the checks of " + plural.Count(got.Transactions, "transaction"))
			if got.Transactions == 0 {
				out.row("nothing matched; wheelmq transactions list shows the topics and producer groups")
			}
			if got.Skipped > 0 {
				out.row("skipped " + plural.Count(got.Skipped, "transaction") + " that may have been recovered before an upgrade; select each one with --id")
			}
		}),
	}
	dismiss := &cobra.Command{
		Use: "dismiss TOPIC", Short: "Abandon discarded transactions permanently", RunE: t.dismissDiscarded,
		Long: "Stop reporting a topic's discarded transactions. They cannot be rechecked afterwards.\n" +
			"On a terminal, the command asks for confirmation unless you specify --id.",
	}
	dismiss.Flags().BoolP("yes", "y", false, "skip the confirmation prompt")
	for _, c := range []*cobra.Command{recheck, dismiss} {
		c.Args = cobra.ExactArgs(1)
		c.Flags().Var(new(onceFlag), "id", "only the transaction with this message ID")
		c.PreRunE = func(cmd *cobra.Command, _ []string) error { return refuseEmpty(cmd, "id", "producer") }
	}
	cmd.AddCommand(list, recheck, dismiss)
	return cmd
}

// suggestTopicFlag rejects arguments. Users expect to pass a topic, because recheck and dismiss take one.
func suggestTopicFlag(_ *cobra.Command, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("unexpected %q: to select a topic, use --topic %s", args[0], plaintext.ShellWord(args[0]))
	}
	return nil
}

func (t *adminClient) dismissDiscarded(cmd *cobra.Command, args []string) error {
	if flagText(cmd, "yes") != "true" && flagText(cmd, "id") == "" {
		var page operations.DiscardedPage
		query := url.Values{"topic": {args[0]}, "producer": {flagText(cmd, "producer")}, "limit": {"1"}}
		if _, err := t.call(cmd, operations.ListDiscarded, query, nil, &page); err != nil {
			return err
		}
		if page.Total > 0 && !confirmChange(cmd, "dismiss", page.Total) {
			return errors.New("nothing was changed")
		}
	}
	return performing(t, operations.DismissDiscarded, func(out *table, got *operations.HandledTransactions) {
		out.row("dismissed " + plural.Count(got.Transactions, "transaction"))
	})(cmd, args)
}

func (t *table) discarded(page *operations.DiscardedPage) {
	t.row("MESSAGE ID", "TOPIC", "PRODUCER GROUP", "CHECKS", "DISCARDED", "KEYS")
	for _, d := range page.Transactions {
		t.row(d.MsgID, d.Topic, orDash(d.ProducerGroup), number(int64(d.Checks)), instantText(d.DiscardedMs), orDash(d.Keys))
	}
	t.row(plural.Count(page.Total, "discarded transaction"))
	t.pageEnd(0, page.Next)
}
