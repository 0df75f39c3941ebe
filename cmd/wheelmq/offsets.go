package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/plural"
)

type resetFlags struct {
	askFlags
	to           string
	sure, dryRun bool
}

func offsetsCommand() *cobra.Command {
	var f resetFlags
	reset := &cobra.Command{
		Use: "reset GROUP TOPIC", Short: "Move a group to a time, to repeat or skip messages", Args: cobra.ExactArgs(2),
		Long:    "Move a group to the first messages stored at or after a time. Its members may stay online.\n\n" + askCodes,
		Example: "  wheelmq offsets reset billing orders --to 2h --dry-run\n  wheelmq offsets reset billing orders --to latest --yes",
		RunE:    f.asking(f.run), ValidArgsFunction: f.completeGroup(0),
	}
	f.add(reset)
	reset.Flags().StringVar(&f.to, "to", "", "earliest, latest, a duration before now, RFC 3339 or milliseconds since 1970")
	reset.Flags().BoolVar(&f.sure, "yes", false, "confirm the reset")
	reset.Flags().BoolVar(&f.dryRun, "dry-run", false, "only show the effect")
	reset.MarkFlagsMutuallyExclusive("yes", "dry-run")
	cmd := &cobra.Command{
		Use: "offsets", Short: "Change the offsets of a consumer group", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return errors.Join(cmd.Help(), errors.New("name a command, for example wheelmq offsets reset"))
		},
	}
	cmd.AddCommand(reset)
	return cmd
}

// Numbers outside these bounds are not times in milliseconds, but probably offsets, seconds or digits of a date.
const minResetMs, maxResetMs = 1e11, 1e13

// target parses --to. "2h" and "-2h" both mean two hours ago.
func (f *resetFlags) target() (ms int64, err error) {
	switch f.to {
	case "earliest":
		return 0, nil
	case "latest":
		return admin.ToEnd, nil
	}
	text := strings.TrimPrefix(f.to, "-")
	at, err := since(text)
	if ms = at.UnixMilli(); err != nil || text == "0" || ms < minResetMs || ms > maxResetMs {
		return 0, fmt.Errorf("--to=%q: want earliest, latest, a duration such as 2h, or a time after 1973 "+
			"in RFC 3339 or in milliseconds", f.to)
	}
	return ms, nil
}

func (f *resetFlags) run(ctx context.Context, cmd *cobra.Command, c *admin.Client, args []string) error {
	ms, err := f.target()
	if err != nil {
		return err
	}
	group, topic := args[0], args[1]
	plan, err := c.PlanReset(ctx, group, topic, ms)
	switch {
	case err != nil || f.dryRun:
	case f.sure:
		err = c.ResetOffsets(ctx, group, topic, ms)
	default:
		err = fmt.Errorf("%s would repeat %s and skip %d: pass --yes, or --dry-run to see each queue",
			group, plural.Count(plan.Repeated, "message"), plan.Skipped)
	}
	if err != nil {
		return err
	}
	return f.print(cmd, plan, func(out *table) {
		out.row("BROKER", "QUEUE", "FROM", "TO")
		for _, q := range plan.Queues {
			out.row(q.Broker, number(int64(q.QueueID)), number(q.Committed), number(q.Target))
		}
		out.row("repeats:", number(plan.Repeated))
		out.row("skips:", number(plan.Skipped))
	})
}
