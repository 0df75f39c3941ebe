package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/text/plural"
)

type growFlags struct {
	askFlags
	admin.GrowOptions
	dryRun bool
}

func growCommand() *cobra.Command {
	var f growFlags
	cmd := &cobra.Command{
		Use: "grow BROKER", Short: "Give a new broker group the cluster's topics, consumer groups, users and ACLs", Args: cobra.ExactArgs(1),
		Long: "Copy to the broker group of this name what the other broker groups of its cluster have and it lacks. Existing consumer groups\n" +
			"start at the first message of its queues. The command changes nothing that the broker group has, and can be repeated.\n\n" +
			"Exit codes: 0 done, 3 no such broker, 5 a server refused, 6 no server answers, 9 a broker group was left out,\n" +
			"1 anything else.",
		Example: "  wheelmq grow broker-b --dry-run\n  wheelmq grow broker-b --skip payments",
		RunE:    f.asking(f.run),
	}
	f.add(cmd)
	cmd.Flags().StringVar(&f.From, "from", "", "copy only from the broker group of this name")
	cmd.Flags().BoolVar(&f.Ordered, "ordered", false, "copy ordered topics too, which moves their message groups to other queues")
	cmd.Flags().StringSliceVar(&f.Skip, "skip", nil, "`topics` that get no queues on the broker group; may be repeated")
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "list what is missing and change nothing")
	return cmd
}

func (f *growFlags) run(ctx context.Context, cmd *cobra.Command, c *admin.Client, args []string) error {
	if err := refuseEmpty(cmd, "from"); err != nil {
		return err
	}
	f.Broker = args[0]
	growth, err := c.PlanGrowth(ctx, f.GrowOptions)
	if err != nil {
		return err
	}
	done := "to copy"
	if !f.dryRun {
		bar := newProgress(cmd.ErrOrStderr(), "copied")
		err = growth.Run(ctx, bar.show)
		bar.end()
		done = "copied"
	}
	if err != nil {
		return fmt.Errorf("%w; a part may be copied: repeat the command", err)
	}
	return printResult(cmd, growth, func(out *table) {
		for _, item := range growth.Copies {
			out.row(done+":", item.Kind+" "+item.Name)
		}
		for _, d := range growth.Skipped {
			out.row("skipped:", d.String())
		}
		for _, d := range growth.Kept {
			out.row("kept:", d.String())
		}
		out.row("in all:", plural.Count(len(growth.Copies), "item")+" "+done+" to "+growth.Broker)
	})
}
