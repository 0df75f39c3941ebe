package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/base/collect"
)

func configCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "config", Short: "Inspect or change the configuration", Args: cobra.NoArgs, RunE: wantsCommand("config print"),
	}
	cmd.AddCommand(configPrint(), configGet(), configSet())
	return cmd
}

type configFlags struct {
	askFlags
	server           flags
	changed, running bool
	broker           string
}

func configPrint() *cobra.Command {
	var f configFlags
	cmd := &cobra.Command{
		Use: "print [KEY...]", Short: "Print the effective value and source of each setting",
		Long: "Print the value and source of each setting that wheelmq serve would use with the same options, along with the same\n" +
			"errors and warnings. With --running, read the settings from a running broker instead.",
		Example:           "  wheelmq config print -c broker.conf --changed\n  wheelmq config print --running messageDelayLevel",
		ValidArgsFunction: completeKeys,
	}
	f.add(cmd)
	f.server.addSettings(cmd)
	cmd.Flags().BoolVar(&f.changed, "changed", false, "print only the settings that were set explicitly")
	cmd.Flags().BoolVar(&f.running, "running", false, "query a running broker")
	cmd.Flags().StringVar(&f.broker, "broker", "", "broker to query, if there are several")
	for _, flag := range []string{"config", "set", "listen-port", "namesrv-port", "http-port", "bind", "store"} {
		cmd.MarkFlagsMutuallyExclusive("running", flag)
	}
	cmd.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		if !f.running && len(changedFlags(cmd, append([]string{"context"}, addressFlags...))) == 0 {
			return nil // the command shows what serve would read, and serve ignores the context in use
		}
		return locateAndWarn(cmd)
	}
	cmd.RunE = f.run
	return cmd
}

func completeKeys(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	names := collect.Map(config.Keys(), func(k config.Key) string { return k.Name })
	return names, cobra.ShellCompDirectiveNoFileComp
}

func (f *configFlags) run(cmd *cobra.Command, args []string) error {
	if f.running {
		return f.asking(f.printRunning)(cmd, args)
	}
	names := f.server.takeAssignments(args)
	cfg, warnings, err := f.server.serverConfig(cmd, parts{})
	if err != nil {
		return err
	}
	printWarnings(cmd, warnings)
	return f.show(cmd, cfg.Entries(), names)
}

// print implements -p of the server commands. As in RocketMQ, it ignores other arguments.
func (f *flags) print(cmd *cobra.Command, p parts, args []string) error {
	cfg, warnings, err := f.serverConfig(cmd, p)
	if err != nil {
		return err
	}
	if len(args) > 0 {
		warnings = append(warnings, fmt.Sprintf("%q is ignored: -p prints the configuration; listenPort=N sets the port", args[0]))
	}
	printWarnings(cmd, warnings)
	_, err = fmt.Fprint(cmd.OutOrStdout(), cfg.Properties())
	return err
}

func printWarnings(cmd *cobra.Command, warnings []string) {
	for _, w := range warnings {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning: "+w)
	}
}

// brokers returns the brokers that --broker selects.
func (f *configFlags) brokers(ctx context.Context, c *admin.Client) ([]admin.Broker, error) {
	all, err := c.Brokers(ctx)
	return slices.DeleteFunc(all, func(b admin.Broker) bool { return f.broker != "" && b.Name != f.broker }), err
}

// printRunning prints the configuration of a running broker, which does not report the sources of its values.
func (f *configFlags) printRunning(ctx context.Context, cmd *cobra.Command, c *admin.Client, args []string) error {
	brokers, err := f.brokers(ctx, c)
	if err != nil {
		return err
	}
	if len(brokers) != 1 {
		return fmt.Errorf("%d brokers match: select one with --broker", len(brokers))
	}
	entries, err := c.Entries(ctx, brokers[0])
	if err != nil {
		return err
	}
	return f.show(cmd, entries, args)
}

func (f *configFlags) show(cmd *cobra.Command, entries []config.Entry, names []string) error {
	for _, name := range names {
		if !slices.ContainsFunc(entries, func(e config.Entry) bool { return e.Key == name }) {
			return &exitError{exitNotFound, fmt.Errorf("the key %q is not known", name)}
		}
	}
	entries = slices.DeleteFunc(entries, func(e config.Entry) bool {
		return (len(names) > 0 && !slices.Contains(names, e.Key)) || (f.changed && e.Source == config.SourceDefault)
	})
	return printResult(cmd, entries, func(out *table) {
		out.row("KEY", "VALUE", "SOURCE")
		for _, e := range entries {
			out.row(e.Key, orDash(e.Value), e.Source)
		}
	})
}
