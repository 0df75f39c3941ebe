package main

import (
	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/broker/bulk"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/operations"
)

func parkedCommand() *cobra.Command {
	cmd := bareParked()
	cmd.Long += "\n\nExit codes: 0 done, 3 no such message is parked, 5 its topic refuses it again, 6 no server answers, 1 anything else."
	return newAdminClient(cmd).parked(cmd)
}

// bareParked returns the name and the help that wheelmq parked and wheelmq timers parked share.
func bareParked() *cobra.Command {
	return &cobra.Command{
		Use: "parked", Short: "List, redrive or drop due messages that their topics refused", Args: noArgs,
		Long: "List the messages that were due and that their topics refused permanently, as a deleted topic does. They stay until they\n" +
			"are redriven or dropped.",
	}
}

func (t *adminClient) parked(cmd *cobra.Command) *cobra.Command {
	cmd.RunE = performing(t, operations.ListParked, (*table).parked)
	list := &cobra.Command{Use: "list", Short: "List them", Args: noArgs, RunE: cmd.RunE}
	addPaging(cmd)
	addPaging(list)
	redrive := &cobra.Command{Use: "redrive [ID...]", Short: "Deliver parked messages to their topics"}
	redrive.RunE = t.saying(operations.Redrive, "is in its topic")
	drop := &cobra.Command{Use: "drop ID", Short: "Forget one", Args: cobra.ExactArgs(1), RunE: t.saying(operations.DropParked, "is forgotten")}
	cmd.AddCommand(list, t.orMany(redrive, bulk.Redrive, "parked"), drop)
	return cmd
}

func (t *table) parked(page *control.ParkedPage) {
	t.row("ID", "TOPIC", "MESSAGE ID", "SERVICE", "REASON")
	for _, p := range page.Parked {
		t.row(p.ID, p.Topic, p.MsgID, p.Service, p.Reason)
	}
	t.row(number(page.Total), "in all")
	t.pageEnd(0, page.Next)
}
