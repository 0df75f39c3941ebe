package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/replica"
	controllers "github.com/wheelmq/wheelmq/controller/client"
	"github.com/wheelmq/wheelmq/internal/base/oserror"
	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/failover/recovery"
	"github.com/wheelmq/wheelmq/remoting"
)

const (
	recoverTimeout  = 2 * time.Minute
	survivorTimeout = 5 * time.Second
)

func recoverCommand() *cobra.Command {
	cmd := askControllers("recover", "Continue from the surviving servers after a majority of the controllers is lost", cobra.NoArgs, recoverControllers)
	cmd.Long = "A surviving controller becomes the only one. In each broker group, the running broker with the latest log becomes the master, and\n" +
		"the brokers that do not respond are removed. Messages that only they have are lost. Empty replacements then join automatically.\n" +
		"Without --yes, the command prints what it would do, and changes nothing. See docs/runbooks/no-master.md."
	cmd.Flags().BoolP("yes", "y", false, "confirm the recovery")
	timeout := cmd.Flag("timeout")
	_ = timeout.Value.Set(recoverTimeout.String()) // a valid duration
	timeout.DefValue = timeout.Value.String()
	return cmd
}

// A recoveryPlan is the output of controller recover.
type recoveryPlan struct {
	Controller string            `json:"controller"`
	Silent     []string          `json:"silentControllers"`
	Changes    []recovery.Change `json:"changes"`
	// Skipped says why a broker group that may need a change gets none.
	Skipped []string `json:"skipped"`
	Done    bool     `json:"done"`
}

func recoverControllers(cmd *cobra.Command, c controllerClient, _ []string) error {
	addr, survey, err := c.Survey(cmd.Context())
	if err != nil {
		return err
	}
	plan, err := planRecovery(cmd.Context(), c, &survey)
	if err != nil {
		return fmt.Errorf("nothing is changed: %w", err)
	}
	if flagText(cmd, "yes") == "true" {
		if err := c.Recover(cmd.Context(), addr, plan.Changes); err != nil {
			return err
		}
		plan.Done = true
	}
	if wantsJSON(cmd) {
		err = jsonLine(cmd, plan)
	} else {
		err = printTable(cmd.OutOrStdout(), plan.print)
	}
	switch {
	case err != nil:
		return err
	case !plan.Done:
		return errors.New("nothing is changed: make sure that the servers that do not respond are stopped, and add --yes")
	case len(plan.Skipped) > 0:
		return &exitError{exitDown, errors.New("some broker groups are not recovered")}
	}
	return nil
}

// planRecovery asks the brokers for their logs.
func planRecovery(ctx context.Context, c controllerClient, survey *recovery.Survey) (plan recoveryPlan, err error) {
	brokers := admin.New(admin.Options{Dialer: c.dialer, Timeout: survivorTimeout})
	defer brokers.Close()
	plan.Controller, plan.Silent = survey.Controller, survey.Silent
	failures := tasks.Map(survey.Groups, func(g recovery.Group) error {
		failures := make([]error, len(g.Brokers))
		tasks.Each(g.Brokers, func(i int, b recovery.Broker) { g.Brokers[i].Log, failures[i] = c.askForLog(ctx, brokers, g.Name, b) })
		return errors.Join(failures...)
	})
	for i, g := range survey.Groups {
		change, err := g.Plan()
		switch err = cmp.Or(failures[i], err); {
		case err == nil:
			plan.Changes = append(plan.Changes, change)
		case errors.Is(err, errNotElected):
			plan.Skipped = append(plan.Skipped, fmt.Sprintf("%s: %v", g.Name, err))
		case !errors.Is(err, recovery.ErrNoSurvivor):
			return plan, fmt.Errorf("%s: %w", g.Name, err)
		case g.Epoch > 0:
			plan.Skipped = append(plan.Skipped, fmt.Sprintf("%s: %v; start its last master first and repeat this command, or use its standby site or backup", g.Name, err))
		}
	}
	if len(plan.Changes)+len(plan.Skipped) == 0 && (survey.Leads || survey.Empty) {
		return plan, cmp.Or(ctx.Err(), errors.New("no controller that responds knows a broker with messages: start the surviving server first"))
	}
	return plan, ctx.Err()
}

var errNotElected = errors.New("is not a WheelMQ broker in controller mode")

// askForLog returns nil if the broker is lost. One that answers with an error or a wrong certificate is not.
func (c controllerClient) askForLog(ctx context.Context, brokers *admin.Client, group string, b recovery.Broker) (*recovery.Log, error) {
	s, err := brokers.ReplicaStatus(ctx, b.Address)
	switch {
	case isSilence(err):
		return nil, nil
	case rpc.Code(err) == remoting.RequestCodeNotSupported:
		return nil, fmt.Errorf("%s %w", b.Address, errNotElected)
	case err != nil:
		return nil, fmt.Errorf("%s: %w", b.Address, err)
	case s.BrokerName != group:
		return nil, nil
	case s.Mode != replica.Controlled:
		return nil, fmt.Errorf("%s %w", b.Address, errNotElected)
	case s.BrokerID != b.ID:
		return nil, nil // a replacement
	case s.LogID == "":
		return nil, fmt.Errorf("%s has not opened its store: wait for it, or stop it", b.Address)
	}
	epoch, err := c.askForEpoch(ctx, b.Address)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", b.Address, err)
	}
	return &recovery.Log{Generation: s.Generation, Epoch: epoch, End: s.MaxOffset, Leads: s.Role == replica.Master, Standby: s.Learner}, nil
}

func isSilence(err error) bool {
	failed, ok := errors.AsType[*net.OpError](err)
	closed := errors.Is(err, io.EOF) || oserror.Is(err, syscall.ECONNRESET) // by a proxy in front of it
	return (ok && failed.Op == "dial") || closed || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
}

// askForEpoch returns the last epoch of a broker's log, with a request that every release knows.
func (c controllerClient) askForEpoch(ctx context.Context, addr string) (last int32, err error) {
	ctx, cancel := context.WithTimeout(ctx, survivorTimeout)
	defer cancel()
	log, err := controllers.AskForEpochs(ctx, c.dialer, addr)
	for _, e := range log.EpochList {
		last = max(last, e.Epoch)
	}
	return last, err
}

func (p *recoveryPlan) print(out *table) {
	if len(p.Silent) > 0 {
		out.row(fmt.Sprintf("controller %s continues without %s", p.Controller, strings.Join(p.Silent, ", ")))
	} else {
		out.row(fmt.Sprintf("controller %s continues, and the others copy its state", p.Controller))
	}
	for _, c := range p.Changes {
		out.row(fmt.Sprintf("%s: broker %d at %s becomes the master; its log ends at offset %d", c.Name, c.Master.ID, c.Master.Address, c.Master.Log.End))
		for _, b := range c.Removed {
			if b.Log == nil { // the others are empty, and join again
				out.row(fmt.Sprintf("%s: broker %d at %s is removed; messages and changes that only it has are lost", c.Name, b.ID, b.Address))
			}
		}
		for _, b := range c.Rejected {
			out.row(fmt.Sprintf("%s: the broker at %s stays rejected; to continue from its log instead, stop the group's other brokers first", c.Name, b.Address))
		}
	}
	for _, why := range p.Skipped {
		out.row(why)
	}
	if p.Done && len(p.Silent) == 0 {
		out.row("recovered")
	} else if p.Done {
		out.row("recovered: start the lost servers with empty disks; with totalReplicas=3, sends resume when one of them is in sync")
	}
}
