package main

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/control"
)

// barsCommand returns a command that gets bars of type T from path.
func barsCommand[T any](t *adminClient, cmd *cobra.Command, s *selection, path string, print func(*table, *T)) *cobra.Command {
	step := cmd.Flags().String("step", "", "the width of a bar, for example 1h (default: fits the range)")
	cmd.Args = noArgs
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		query := s.query()
		if *step != "" {
			query.Set("step", *step)
		}
		var got T
		body, err := t.call(cmd.Context(), http.MethodGet, path, query, &got)
		return t.show(cmd, body, err, func(out *table) { print(out, &got) })
	}
	return cmd
}

func (t *adminClient) histogram() *cobra.Command {
	var s selection
	cmd := &cobra.Command{Use: "histogram", Short: "Show what is due when, by default in the next hour"}
	t.addRange(cmd, &s, "due")
	cmd.Flags().Var(&s.topic, "topic", "only those for this topic")
	return barsCommand(t, cmd, &s, "pending/histogram", (*table).histogram)
}

func (t *adminClient) lateness() *cobra.Command {
	var s selection
	cmd := &cobra.Command{Use: "lateness", Short: "Show how late deliveries were, by default in the last hour"}
	t.addRange(cmd, &s, "delivered")
	return barsCommand(t, cmd, &s, "lateness", (*table).lateness)
}

func (t *table) histogram(h *control.Histogram) {
	const width = 40
	t.row("DUE FROM", "MESSAGES", fmt.Sprint("PER ", time.Duration(h.StepMs)*time.Millisecond))
	for i, n := range h.Counts {
		if n > 0 {
			t.row(instantText(h.FromMs+int64(i)*h.StepMs), number(n), strings.Repeat("#", int(max(1, n*width/slices.Max(h.Counts)))))
		}
	}
	total := "in all"
	if h.Approximate {
		total = "in all, approximately"
	}
	t.row(total, number(h.Total), "before "+instantText(h.ToMs))
}

func (t *table) lateness(l *control.Lateness) {
	head := []string{"FROM", "DELIVERED", "MAX MS"}
	for _, ms := range l.BoundsMs {
		head = append(head, "<="+number(ms))
	}
	t.row(append(head, "LATER")...)
	for i, bar := range l.Bars {
		row := []string{instantText(l.FromMs + int64(i)*l.StepMs), number(bar.Delivered), number(bar.MaxMs)}
		for _, n := range bar.Classes {
			row = append(row, number(n))
		}
		if bar.Delivered > 0 {
			t.row(row...)
		}
	}
}
