package main

import (
	"cmp"
	"net/http"
	"net/url"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/broker/timer/repeat"
	"github.com/wheelmq/wheelmq/control"
)

func (t *adminClient) named() *cobra.Command {
	cmd := t.namedList("named", "List, pause, change or end replaceable and recurring messages")
	cmd.Example = "  wheelmq send reports hello -p WMQ_TIMER_KEY=daily -p WMQ_TIMER_KEEP=true -p 'WMQ_REPEAT=TZ=Asia/Shanghai 0 9 * * *'\n" +
		"  wheelmq timers named change reports daily --repeat '@every 6h'"
	change := t.namedChange("change", "Change its rule, next run or limits", "repeat", "at", "until", "times", "missed")
	change.Flags().String("repeat", "", `"@every 90s" or a cron line; "" makes the next run the last`)
	change.Flags().String("at", "", "the next run: "+instantHelp)
	change.Flags().String("until", "", `the latest run; "" removes the limit`)
	change.Flags().Int64("times", 0, "runs in all, including delivered ones; 0 removes the limit")
	change.Flags().String("missed", "", "what becomes of missed runs: once or skip")
	end := &cobra.Command{Use: "end TOPIC KEY", Short: "Cancel it with all its runs", Args: cobra.ExactArgs(2)}
	end.RunE = func(cmd *cobra.Command, args []string) error {
		_, err := t.call(cmd.Context(), http.MethodDelete, "named", url.Values{"topic": args[:1], "key": args[1:]}, nil)
		return t.show(cmd, nil, err, func(out *table) { out.row(args[1], "has ended") })
	}
	cmd.AddCommand(t.namedList("list", "List them by topic and key"), change, end,
		t.namedChange("pause", "Withhold one until it is resumed"), t.namedChange("resume", "End its pause"))
	return cmd
}

// givenFlags returns those of the flags that the user has set, as API parameters.
func givenFlags(cmd *cobra.Command, names ...string) url.Values {
	query := url.Values{}
	for _, name := range names {
		if f := cmd.Flag(name); f.Changed {
			query.Set(name, f.Value.String())
		}
	}
	return query
}

func (t *adminClient) namedList(use, short string) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Args: noArgs, RunE: func(cmd *cobra.Command, _ []string) error {
		var page control.NamedPage
		query := givenFlags(cmd, "topic", "prefix", "recurring", "after", "limit")
		body, err := t.call(cmd.Context(), http.MethodGet, "named", query, &page)
		return t.show(cmd, body, err, func(out *table) {
			out.named(page.Timers...)
			if total := strconv.FormatInt(page.Total, 10); page.TotalCapped {
				out.row(total, "and more")
			} else {
				out.row(total, "in all")
			}
			if page.Next != "" {
				out.row("more:", "--after="+page.Next)
			}
		})
	}}
	cmd.Flags().String("topic", "", "only those for this topic")
	cmd.Flags().String("prefix", "", "only those whose key starts with this")
	cmd.Flags().Bool("recurring", false, "only series")
	cmd.Flags().String("after", "", "continue after the cursor that ended the previous page")
	cmd.Flags().Int("limit", 0, "maximum number of timers; the server's default if unset")
	return cmd
}

func (t *adminClient) namedChange(verb, short string, flags ...string) *cobra.Command {
	cmd := &cobra.Command{Use: verb + " TOPIC KEY", Short: short, Args: cobra.ExactArgs(2)}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		var got control.NamedTimer
		query := givenFlags(cmd, flags...)
		query["topic"], query["key"] = args[:1], args[1:]
		for _, flag := range []string{"at", "until"} {
			if query.Get(flag) == "" {
				continue
			}
			ms, err := t.instant(cmd, flag)
			if err != nil {
				return err
			}
			query.Set(flag, instantText(ms))
		}
		body, err := t.call(cmd.Context(), http.MethodPost, "named/"+verb, query, &got)
		if rule, ruleErr := repeat.Parse(query.Get("repeat")); err == nil && ruleErr == nil {
			explainRule(cmd, rule)
		}
		return t.show(cmd, body, err, func(out *table) { out.named(got) })
	}
	return cmd
}

func (t *table) named(list ...control.NamedTimer) {
	t.row("TOPIC", "KEY", "NEXT", "REPEAT", "RUNS", "UNTIL", "MISSED", "THEN")
	for _, n := range list {
		next, runs, until := "ended", strconv.FormatInt(n.Runs, 10), "-"
		if n.Paused {
			next = "paused"
		} else if !n.Due.IsZero() {
			next = instantText(n.Due.UnixMilli())
		}
		if n.Times > 0 {
			runs += " of " + strconv.FormatInt(n.Times, 10)
		}
		if !n.Until.IsZero() {
			until = instantText(n.Until.UnixMilli())
		}
		later := n.NextRuns()
		then := runsText(later[min(1, len(later)):])
		if n.Orphaned != "" {
			then = "parked: its topic was deleted"
		}
		t.row(n.Topic, n.Key, next, cmp.Or(n.Repeat, "-"), runs, until, cmp.Or(n.Missed, "-"), then)
	}
}
