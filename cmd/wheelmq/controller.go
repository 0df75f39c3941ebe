package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/config"
	controllers "github.com/wheelmq/wheelmq/controller/client"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

func controllerCommand() *cobra.Command {
	cmd := serveCommand("controller", "Run a standalone controller, which elects masters for automatic failover",
		parts{withoutNameServer: true, withoutBroker: true, controller: true})
	for _, name := range []string{"listen-port", "namesrv-port", "grpc-port", "namesrv"} {
		cmd.Flag(name).Hidden = true
	}
	cmd.AddCommand(
		askControllers("add ID HOST:PORT", "Add a running, empty controller to the quorum", cobra.ExactArgs(2), addController),
		askControllers("remove ID", "Remove a controller from the quorum", cobra.ExactArgs(1), removeController),
		askControllers("forget BROKERNAME ID...", "Remove stopped brokers from their broker group; the ID \"all\" removes every one",
			cobra.MinimumNArgs(2), forgetBrokers),
		askControllers("export [BROKERNAME...]", "Export broker groups as JSON; RocketMQ's controller requires their names",
			cobra.ArbitraryArgs, exportGroups),
		askControllers("import FILE", "Import exported broker groups", cobra.ExactArgs(1), importGroups),
		recoverCommand(),
	)
	return cmd
}

// controllerClient is a client of the controllers, with the dialer that also reaches their brokers.
type controllerClient struct {
	*controllers.Client
	dialer client.Dialer
}

// askControllers returns a command that gives do a client and a context with the timeout.
func askControllers(use, short string, args cobra.PositionalArgs,
	do func(*cobra.Command, controllerClient, []string) error) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Args: args}
	var credentials credentialFlags
	var cfg config.Replication
	credentials.add(cmd)
	cmd.Flags().StringVarP(&cfg.ControllerAddr, "controller", "a", "127.0.0.1:9877", "controllers host:port;host:port")
	cmd.Flags().Bool("json", false, "print JSON")
	timeout := new(time.Duration)
	cmd.Flags().Var(newDuration(timeout, 10*time.Second), "timeout", "timeout for the whole operation")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if slices.ContainsFunc(args, func(arg string) bool { return strings.Trim(arg, "; \t") == "" }) {
			return fmt.Errorf("an argument is empty: expected %s", cmd.UseLine())
		}
		dialer, err := credentials.dialer()
		if err != nil {
			return err
		}
		c := controllers.New(controllers.Options{Addrs: cfg.Controllers(), Dialer: dialer})
		defer c.Close()
		ctx, cancel := context.WithTimeout(cmd.Context(), *timeout)
		defer cancel()
		cmd.SetContext(ctx)
		err = do(cmd, controllerClient{c, dialer}, args)
		if errors.Is(err, controllers.ErrNoLeader) && dialer.TLS == nil {
			err = fmt.Errorf("%w; if the controllers require TLS, pass --context or --tls-ca, or --tls for a public CA; "+
				"the current context applies only if its cluster responds and reports these addresses", err)
		}
		return withExitCode(err)
	}
	return cmd
}

// printDone prints what was done unless it failed.
func printDone(cmd *cobra.Command, err error, done string) error {
	if err != nil {
		return err
	}
	if wantsJSON(cmd) {
		return jsonLine(cmd, map[string]string{"done": done})
	}
	return printTable(cmd.OutOrStdout(), func(out *table) { out.row(done) })
}

func addController(cmd *cobra.Command, c controllerClient, args []string) error {
	err := c.ChangePeer(cmd.Context(), remoting.ChangePeerRequest{ID: args[0], Address: args[1]})
	return printDone(cmd, err, "added "+args[0]+": list it in the brokers' controllerAddr")
}

func removeController(cmd *cobra.Command, c controllerClient, args []string) error {
	return printDone(cmd, c.ChangePeer(cmd.Context(), remoting.ChangePeerRequest{ID: args[0]}), "removed "+args[0])
}

func forgetBrokers(cmd *cobra.Command, c controllerClient, args []string) error {
	// These are asked first, because the group may be gone afterwards. RocketMQ's controller lists only named groups.
	groups, err := c.SyncStateData(cmd.Context())
	if err != nil {
		groups, _ = c.SyncStateData(cmd.Context(), args[0]) // the change reports a controller that does not answer
	}
	ids := strings.Join(args[1:], ";")
	err = c.CleanBrokerData(cmd.Context(), remoting.CleanBrokerDataRequest{
		BrokerGroup: remoting.BrokerGroup{BrokerName: args[0]}, BrokerIDs: either(ids == "all", "", ids),
	})
	if err == nil {
		defer noteKeptIDs(cmd, c, args[0])
		brokers := admin.New(admin.Options{Dialer: c.dialer, Timeout: holdingsTimeout})
		warnOfHoldings(cmd.Context(), brokers, args[0], groups, cmd.ErrOrStderr())
		_ = brokers.Close() // the change is done
	}
	return printDone(cmd, err, "forgot "+strings.Join(args[1:], ", ")+" of "+args[0])
}

// noteKeptIDs names what a forget has left, because no store shows the former ID of a broker that was emptied.
func noteKeptIDs(cmd *cobra.Command, c controllerClient, name string) {
	groups, err := c.SyncStateData(cmd.Context(), name)
	if err != nil {
		cmd.PrintErrln("warning: cannot list the remaining IDs:", err)
	} else if kept := slices.Concat(groups[name].InSyncReplicas, groups[name].NotInSyncReplicas); len(kept) > 0 {
		cmd.PrintErrln("note: the controllers still have the IDs", collect.Map(kept, func(r remoting.ReplicaIdentity) int64 { return r.BrokerID }))
	}
}

func exportGroups(cmd *cobra.Command, c controllerClient, names []string) error {
	groups, err := c.SyncStateData(cmd.Context(), names...)
	if len(names) == 0 && controllers.Code(err) == remoting.SystemError {
		return errors.New("specify the broker groups: RocketMQ's controller does not list them")
	} else if err != nil {
		return err
	}
	for _, name := range names {
		if _, ok := groups[name]; !ok {
			return fmt.Errorf("the controller does not know %q", name)
		}
	}
	if len(groups) == 0 {
		return errors.New("the controller has no broker groups")
	}
	return indented(cmd.OutOrStdout(), groups)
}

func importGroups(cmd *cobra.Command, c controllerClient, args []string) error {
	text, err := config.ReadText(args[0])
	if err != nil {
		return err
	}
	var groups map[string]remoting.ReplicasInfo
	if err := json.Unmarshal([]byte(text), &groups); err != nil || len(groups) == 0 {
		return errors.Join(fmt.Errorf("%s: expected the output of wheelmq controller export", args[0]), err)
	}
	var failures []error
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		if err := printDone(cmd, c.ImportGroup(cmd.Context(), name, groups[name]), "imported "+name); err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", name, err))
		}
	}
	return errors.Join(failures...)
}
