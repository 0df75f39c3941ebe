package main

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/broker/bulk"
	"github.com/wheelmq/wheelmq/control"
)

func timersCommand() *cobra.Command {
	t := &adminClient{}
	cmd := &cobra.Command{
		Use: "timers", Short: "List and change pending delayed messages",
		Long: "List and change the pending delayed messages of all broker groups.\n" +
			"It asks the brokers that the name servers of -n list. Or it asks any server's HTTP port, from the same machine or\n" +
			"with the token that the server was started with.\n" +
			"With --store, list, count and find read the directory of a stopped WheelMQ or RocketMQ server.\n\n" +
			"Exit codes: 0 done, 3 no such message waits, 4 too late: it is delivered or on its way, 5 refused, " +
			"6 no server answers,\n9 a broker group was left out, 1 anything else.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return errors.Join(cmd.Help(), errors.New("name a command, for example wheelmq timers list"))
		},
	}
	t.add(cmd)
	cmd.PersistentFlags().StringVar(&t.store, "store", "", "read the store directory of a stopped server")
	cmd.AddCommand(t.list(), t.count(), t.histogram(), t.lateness(), t.find(), t.fire(), t.reschedule(), t.cancel(),
		t.named(), t.parked())
	return cmd
}

func (t *adminClient) list() *cobra.Command {
	var s selection
	cmd := &cobra.Command{
		Use: "list", Short: "List pending messages by due time",
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			page, body, err := t.page(cmd, s.query())
			if err == nil && len(page.Pending) == 0 {
				t.pointToNamed(cmd, s.topic, s.key)
			}
			return t.show(cmd, body, err, func(out *table) { out.pending(&page) })
		},
	}
	t.addFilter(cmd, &s, "due")
	s.addPaging(cmd)
	return cmd
}

func (t *adminClient) find() *cobra.Command {
	var s selection
	cmd := &cobra.Command{
		Use: "find KEY", Short: "Find messages by a key, a timer's name or an ID",
		Long: "Find pending messages by one of their KEYS, their WMQ_TIMER_KEY, their message ID, their offset message ID,\n" +
			"or an ID that timers list has shown. An index answers, however far ahead they are due.\n" +
			"A KEY with blanks also finds the messages that have all its words among their KEYS.\n" +
			"It exits with 5 if the only matches are on their way to another broker group; repeat the search then.",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			key := args[0]
			if key == "" {
				return errors.New("the key is empty; wheelmq timers list shows all messages")
			}
			page, body, err := t.pageWith(cmd, s.query(), "find", key)
			if err != nil && strings.Contains(err.Error(), `unknown parameter "find"`) { // an earlier release
				page, body, err = t.pageWith(cmd, s.query(), "key", key)
			}
			if err == nil && len(page.Pending) == 0 && page.InTransit > 0 {
				return &exitError{exitRefused, errors.New("the search cannot show the key " + strconv.Quote(key) + " yet")}
			}
			if err == nil && len(page.Pending) == 0 {
				return t.leftOut.doubt(&exitError{exitNotFound, errors.New("no message waits with the key " + strconv.Quote(key))})
			}
			return t.show(cmd, body, err, func(out *table) { out.pending(&page) })
		},
	}
	s.addPaging(cmd)
	return cmd
}

func (t *adminClient) pageWith(cmd *cobra.Command, query url.Values, name, value string) (control.PendingPage, []byte, error) {
	query.Set(name, value)
	return t.page(cmd, query)
}

func (t *adminClient) count() *cobra.Command {
	var s selection
	var step string
	cmd := &cobra.Command{
		Use: "count", Short: "Count pending messages by topic or due time",
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			query := s.query()
			if step != "" {
				query.Set("step", step)
			}
			counts, body, err := t.counts(cmd, query)
			if err == nil && counts.Total == 0 {
				t.pointToNamed(cmd, s.topic, s.key)
			}
			return t.show(cmd, body, err, func(out *table) {
				out.row("MESSAGES", map[bool]string{true: "TOPIC", false: "DUE FROM"}[step == ""])
				for _, c := range counts.Counts {
					out.row(strconv.FormatInt(c.Messages, 10), countLabel(c, step != ""))
				}
				out.row(strconv.FormatInt(counts.Total, 10), "in all")
			})
		},
	}
	t.addFilter(cmd, &s, "due")
	cmd.Flags().StringVar(&step, "step", "", "count by steps of time, for example 1h")
	return cmd
}

// change returns a command that changes one message.
func (t *adminClient) change(use, short, method, path, done string) *cobra.Command {
	return &cobra.Command{Use: use, Short: short, Args: cobra.ExactArgs(1), RunE: func(cmd *cobra.Command, args []string) error {
		kind, action, _ := strings.Cut(path, "*")
		_, err := t.call(cmd.Context(), method, kind+url.PathEscape(args[0])+action, nil, nil)
		return t.show(cmd, nil, err, func(out *table) { out.row(args[0], done) })
	}}
}

func (t *adminClient) fire() *cobra.Command {
	cmd := t.change("fire [ID...]", "Deliver pending messages now", http.MethodPost, "pending/*/fire", "is due now")
	return t.orMany(cmd, bulk.Fire, "due")
}

func (t *adminClient) cancel() *cobra.Command {
	cmd := t.change("cancel [ID...]", "Cancel pending messages", http.MethodDelete, "pending/*", "is cancelled")
	cmd.Example = "  wheelmq timers cancel --topic reminders --from +1h --to +2d --dry-run"
	return t.orMany(cmd, bulk.Cancel, "due")
}

func (t *adminClient) reschedule() *cobra.Command {
	cmd := &cobra.Command{Use: "reschedule [ID...]", Short: "Change the due time of messages, which get new IDs"}
	c := t.addChange(cmd, bulk.Reschedule, "due")
	at := cmd.Flags().String("at", "", "the instant: "+instantHelp)
	var in, by, span time.Duration
	cmd.Flags().Var(newDuration(&in, 0), "in", "how long from now")
	cmd.Flags().Var(newDuration(&by, 0), "by", "how much later than each is due; negative for earlier")
	cmd.Flags().Var(newDuration(&span, 0), "spread", "move each later by its own share of this time, so that they are due evenly")
	cmd.MarkFlagsMutuallyExclusive("at", "in", "by")
	cmd.RunE = func(cmd *cobra.Command, ids []string) (err error) {
		relative := cmd.Flags().Changed("in")
		if c.change.AtMs, err = t.instant(cmd, "at"); err != nil {
			return err
		}
		c.change.ShiftMs, c.change.SpreadMs = by.Milliseconds(), span.Milliseconds()
		switch {
		case span < 0:
			return errors.New("--spread is negative; it moves messages only to a later time")
		case *at == "" && !relative && c.change.ShiftMs == 0 && c.change.SpreadMs == 0:
			return errors.New("want one of --at, --in and --by, or --spread")
		case c.single(ids) && relative:
			return t.rescheduleOne(cmd, ids[0], url.Values{"in": {in.String()}})
		case c.single(ids):
			return t.rescheduleOne(cmd, ids[0], url.Values{"at": {instantText(c.change.AtMs)}})
		case in < 0:
			return errors.New("--in is negative; --by moves messages to an earlier time")
		case relative:
			c.change.AtMs, err = t.now(cmd)
			c.change.AtMs += in.Milliseconds()
		}
		if err != nil {
			return err
		}
		return t.runChange(cmd, c, ids)
	}
	return cmd
}

func (t *adminClient) rescheduleOne(cmd *cobra.Command, id string, query url.Values) error {
	var got struct {
		ID string `json:"id"`
	}
	body, err := t.call(cmd.Context(), http.MethodPost, "pending/"+url.PathEscape(id)+"/reschedule", query, &got)
	return t.show(cmd, body, err, func(out *table) { out.row(got.ID) })
}

// countLabel names a row of counts. A message whose record cannot be read has no topic.
func countLabel(c control.PendingCount, byStep bool) string {
	if byStep {
		return instantText(c.FromMs)
	}
	return cmp.Or(c.Topic, "(unreadable)")
}
