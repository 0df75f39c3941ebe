package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/base/oserror"
)

func (f *askFlags) forgetGroup() *cobra.Command {
	cmd := &cobra.Command{
		Use: "forget BROKER", Short: "Remove a decommissioned broker group from the cluster metadata", Args: cobra.ExactArgs(1),
		Long: "Name servers remember a broker group after its last broker stops, so that commands can report incomplete results.\n" +
			"The other broker groups also remember it, and reject the keys that it may own. This command removes it from all of them.\n" +
			"The broker group rejoins the cluster if one of its brokers registers again.\n" +
			"If you use controllers, also run the wheelmq controller forget command that wheelmq cluster prints.\n\n" +
			"Exit codes: 0 success, 3 no such broker group is missing, 5 the broker group is still registered, 6 a master or every name server\n" +
			"is unreachable, 9 succeeded except on an unresponsive name server, 1 other error.",
	}
	cmd.RunE = f.asking(func(ctx context.Context, cmd *cobra.Command, c *admin.Client, args []string) error {
		err := explainMissed(cmd.ErrOrStderr(), c.ForgetGroup(ctx, args[0]))
		return printAnswer(cmd, map[string]string{"forgotten": args[0]}, err, func(out *table) { out.row(args[0], "was removed") })
	})
	return cmd
}

// explainMissed returns the error of cluster forget. A name server that has stopped, often with the group itself, has lost
// its memory and is no failure.
func explainMissed(notes io.Writer, err error) error {
	partly, ok := errors.AsType[*admin.PartlyForgottenError](err)
	if !ok {
		return err
	}
	silent := &admin.PartlyForgottenError{Group: partly.Group}
	for _, missed := range partly.Missed {
		if oserror.Is(missed, syscall.ECONNREFUSED) {
			fmt.Fprintf(notes, "no name server is listening at %s; one that starts there will not report %s as missing\n", missed.Addr, partly.Group)
		} else {
			silent.Missed = append(silent.Missed, missed)
		}
	}
	if len(silent.Missed) == 0 {
		return nil
	}
	return &exitError{exitDown, fmt.Errorf("%w: if it is still running, repeat the command when it responds", silent)}
}
