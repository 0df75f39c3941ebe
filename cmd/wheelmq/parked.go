package main

import (
	"net/http"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/broker/bulk"
	"github.com/wheelmq/wheelmq/control"
)

func parkedCommand() *cobra.Command {
	t := &adminClient{}
	cmd := t.parked()
	cmd.Long += "\n\nExit codes: 0 done, 3 no such message is parked, 5 its topic refuses it again, 6 no server answers, 1 anything else."
	t.add(cmd)
	return cmd
}

func (t *adminClient) parked() *cobra.Command {
	cmd := &cobra.Command{
		Use: "parked", Short: "List, redrive or drop due messages that their topics refused", Args: noArgs,
		Long: "List the messages that were due and that their topics refused permanently, as a deleted topic does. They stay until they\n" +
			"are redriven or dropped.",
	}
	list := &cobra.Command{Use: "list", Short: "List them", Args: noArgs}
	for _, c := range []*cobra.Command{cmd, list} {
		var s selection
		s.addPaging(c)
		c.RunE = func(cmd *cobra.Command, _ []string) error { return t.parkedList(cmd, &s) }
	}
	redrive := t.change("redrive [ID...]", "Deliver parked messages to their topics",
		http.MethodPost, "parked/*/redrive", "is in its topic")
	cmd.AddCommand(
		list,
		t.orMany(redrive, bulk.Redrive, "parked"),
		t.change("drop ID", "Forget one", http.MethodDelete, "parked/*", "is forgotten"),
	)
	return cmd
}

func (t *adminClient) parkedList(cmd *cobra.Command, s *selection) error {
	var got control.ParkedPage
	query := s.query()
	query.Set("limit", strconv.Itoa(s.limit)) // 0 asks for the total
	body, err := t.call(cmd.Context(), http.MethodGet, "parked", query, &got)
	return t.show(cmd, body, err, func(out *table) {
		out.row("ID", "TOPIC", "MESSAGE ID", "SERVICE", "REASON")
		for _, p := range got.Parked {
			out.row(p.ID, p.Topic, p.MsgID, p.Service, p.Reason)
		}
		out.row(strconv.FormatInt(got.Total, 10), "in all")
		out.pageEnd(0, got.Next)
	})
}
