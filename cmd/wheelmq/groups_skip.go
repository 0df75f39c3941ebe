package main

import (
	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
)

func (f *askFlags) skipMessage() *cobra.Command {
	cmd := &cobra.Command{
		Use: "skip GROUP TOPIC QUEUE OFFSET", Short: "Pass the message that blocks a queue, and keep it as a dead letter",
		Args: cobra.ExactArgs(4),
		Long: "Pass the message that blocks a queue, and keep it as a dead letter. wheelmq lag GROUP shows the whole command.\n" +
			"If the consumer group has already passed the message, nothing changes and the exit code is 4.\n\n" + askCodes,
	}
	cmd.RunE = performing(f.adminClient(cmd), operations.Skip, func(out *table, got *operations.Skipped) {
		out.row("skipped message " + got.ID + "; it is a dead letter, see wheelmq dlq list " + plaintext.ShellWord(got.Group))
		out.row("restart a gRPC push consumer now, and any other consumer if the queue does not move within a minute")
	})
	return cmd
}
