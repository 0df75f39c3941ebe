package main

import (
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/admin/explain"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/text/instant"
)

func whyCommand() *cobra.Command {
	var f askFlags
	var topic string
	cmd := &cobra.Command{
		Use: "why ID", Short: "Trace a message and explain any delivery delay", Args: cobra.ExactArgs(1),
		Long: "Show where a message is, a breakdown of its latency, and its state in each consumer group. " +
			"ID is a message ID or an offset message ID.\nFor a timer key or a message key, explain the newest message and list the key's history.\n\n" + askCodes,
	}
	f.add(cmd)
	cmd.Flags().StringVarP(&topic, "topic", "t", "", "search only this topic")
	cmd.Flags().String("to", "", "show a key's history only up to this time")
	cmd.RunE = f.asking(func(ctx context.Context, cmd *cobra.Command, c *admin.Client, args []string) (err error) {
		var toMs int64
		if cmd.Flags().Changed("to") {
			if toMs, err = readBrokerInstant(ctx, cmd, c, "to", instant.ParsePast); err != nil {
				return err
			}
		}
		bar := asked(cmd)
		e, err := explain.Explain(ctx, c, explain.Options{ID: args[0], Topic: topic, ToMs: toMs, Clock: clock.Real{}, Show: bar.show})
		bar.end()
		return printAnswer(cmd, &e, err, func(out *table) { out.explanation(e.ForPeople()) })
	})
	return cmd
}

func (t *table) explanation(e explain.Explanation, note string) {
	t.row(string(e.State)+":", e.Sentence)
	if len(e.Story) > 0 {
		t.row("id:", e.MsgID)
	}
	if e.TimerKey != "" {
		t.row("timer key:", strings.TrimSuffix(e.TimerKey+", "+e.Run, ", "))
	}
	for _, change := range e.Changes {
		t.row("changed:", "it "+change)
	}
	if len(e.OtherTopics) > 0 {
		t.row("topic:", orDash(e.Topic))
		t.row("also in:", strings.Join(e.OtherTopics, ", ")+"; use --topic to select another message with this ID")
	}
	if e.LiteTopic != "" {
		t.row("lite topic:", e.LiteTopic+" of "+e.Topic)
	}
	if e.Timing != nil {
		t.row("delivered:", e.Timing.String())
		t.steps(e.Timing.Steps)
	}
	for _, g := range e.Groups {
		if len(e.Groups) > 1 || !strings.HasSuffix(e.Sentence, g.Says) { // the first line may have said it all
			t.row("group "+g.Group+":", g.Says)
		}
		t.steps(g.Steps)
	}
	for _, r := range e.Records {
		t.row("record:", r.Topic+", "+r.Broker+", queue "+strconv.Itoa(int(r.QueueID))+
			", offset "+number(r.QueueOffset)+", stored "+instantText(r.StoreMs))
	}
	t.duplicates(&e.Duplicates)
	t.history(&e)
	if note != "" {
		t.row("note:", note)
	}
}

// history lists the messages with the key that was asked for.
func (t *table) history(e *explain.Explanation) {
	if e.EarlierMs != 0 {
		t.row("history:", "earlier messages may have the key: add --to "+instantText(e.EarlierMs))
	}
	for _, m := range e.Story {
		head := m.MsgID + " of " + m.Topic
		if len(m.Records) > 0 {
			head += ", stored " + instantText(m.Records[0].StoreMs)
		}
		t.row("history:", strings.TrimSuffix(head+", "+m.Run, ", "))
		if m.MsgID == e.MsgID && m.Topic == e.Topic {
			t.row("  "+string(m.State)+":", "see above")
			continue
		}
		for _, change := range m.Changes {
			t.row("  changed:", "it "+change)
		}
		t.row("  "+string(m.State)+":", m.Sentence)
	}
}

func (t *table) duplicates(duplicates *admin.Duplicates) {
	for _, d := range duplicates.Dropped {
		cause := "a client retry"
		if d.Key != "" {
			cause = "key " + strconv.Quote(d.Key)
		}
		t.row("dropped:", orDash(d.ID)+", from "+d.Producer+" at "+instantText(d.AtMs)+", "+cause)
	}
	if duplicates.More {
		t.row("dropped:", "older duplicates are not shown")
	}
}

func (t *table) steps(steps []explain.Step) {
	for _, s := range steps {
		t.row("  "+s.Stage+":", s.String())
	}
}
