package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/admin"
)

func (f *askFlags) forgetGroup() *cobra.Command {
	cmd := &cobra.Command{
		Use: "forget BROKER", Short: "Stop missing a broker group that is gone for good", Args: cobra.ExactArgs(1),
		Long: "A name server remembers a broker group whose last broker has gone, so that commands can say that they leave it out.\n" +
			"The other broker groups remember it too, and refuse the keys that it may hold. This makes all of them forget it.\n" +
			"The broker group counts again when one of its brokers registers.\n" +
			"With controllers, also run wheelmq controller forget for its brokers, as wheelmq cluster prints it.\n\n" +
			"Exit codes: 0 done, 3 no such broker group is missed, 5 the broker group is registered, 6 a master or every name server\n" +
			"does not answer, 9 done except at a name server that is silent, 1 anything else.",
	}
	cmd.RunE = f.asking(func(ctx context.Context, cmd *cobra.Command, c *admin.Client, args []string) error {
		err := explainMissed(cmd.ErrOrStderr(), c.ForgetGroup(ctx, args[0]))
		return printAnswer(cmd, map[string]string{"forgotten": args[0]}, err, func(out *table) { out.row(args[0], "is forgotten") })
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
		if errors.Is(missed, syscall.ECONNREFUSED) {
			fmt.Fprintf(notes, "no name server listens at %s; one that starts there will not miss %s\n", missed.Addr, partly.Group)
		} else {
			silent.Missed = append(silent.Missed, missed)
		}
	}
	if len(silent.Missed) == 0 {
		return nil
	}
	return &exitError{exitDown, fmt.Errorf("%w: if it still runs, repeat the command when it answers", silent)}
}
