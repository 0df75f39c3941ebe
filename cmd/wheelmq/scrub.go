package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/app/httpapi"
)

// scrubPollMs is how often --wait asks the server.
const scrubPollMs = 200

func scrubCommand() *cobra.Command {
	server := &adminClient{}
	cmd := &cobra.Command{
		Use: "scrub", Short: "Show a running server's damaged records, or check its whole store", Args: noArgs,
		Long: "Show the damaged records that a running server withholds, and the progress of its slow check of the whole store.\n" +
			"With -n it asks every broker, slaves too. Over HTTP it asks one server.\n\n" +
			"Exit codes: 0 no damage is known, 8 the store is damaged, 5 the server refused, 6 no server answers,\n" +
			"9 a broker was left out, 1 anything else.",
		RunE: func(cmd *cobra.Command, _ []string) error { return server.scrub(cmd, http.MethodGet, false) },
	}
	start := &cobra.Command{Use: "start", Short: "Check the whole store now, at scrubBytesPerSecond", Args: noArgs}
	wait := start.Flags().Bool("wait", false, "return when the check is done")
	start.RunE = func(cmd *cobra.Command, _ []string) error { return server.scrub(cmd, http.MethodPost, *wait) }
	cmd.AddCommand(start)
	server.add(cmd)
	return cmd
}

func (t *adminClient) scrub(cmd *cobra.Command, method string, wait bool) error {
	if t.namesrv != "" {
		return withExitCode(t.scrubAll(cmd, method == http.MethodPost, wait))
	}
	if err := t.refuseBroker(cmd); err != nil {
		return err
	}
	var status broker.ScrubStatus
	body, err := t.call(cmd.Context(), method, "scrub", nil, &status)
	bar := newProgress(cmd.ErrOrStderr(), "checked")
	for err == nil && wait && status.Running {
		bar.show(status.CheckedBytes, status.TotalBytes)
		if err = pauseScrub(cmd.Context()); err == nil {
			status = broker.ScrubStatus{}
			body, err = t.call(cmd.Context(), http.MethodGet, "scrub", nil, &status)
		}
	}
	bar.end()
	err = t.show(cmd, body, err, func(out *table) {
		out.row("broker:", orDash(t.header.Get(httpapi.BrokerHeader))+" at "+t.addr)
		out.scrub(&status)
	})
	if err != nil {
		return err
	}
	if !status.Sound() {
		return &exitError{exitDegraded, errors.New("the store is damaged")}
	}
	return nil
}

// storeScrub is the state of the scrub on one broker.
type storeScrub struct {
	Broker  string `json:"broker"`
	Address string `json:"address"`
	broker.ScrubStatus
}

// scrubAll is scrub for every broker that the name servers list.
func (t *adminClient) scrubAll(cmd *cobra.Command, start, wait bool) error {
	stores, err := t.askScrubs(cmd.Context(), start)
	bar := newProgress(cmd.ErrOrStderr(), "checked")
	for err == nil && wait && slices.ContainsFunc(stores, func(s storeScrub) bool { return s.Running }) {
		var checked, total int64
		for _, s := range stores {
			checked, total = checked+s.CheckedBytes, total+s.TotalBytes
		}
		bar.show(checked, total)
		if err = pauseScrub(cmd.Context()); err == nil {
			stores, err = t.askScrubs(cmd.Context(), false)
		}
	}
	bar.end()
	body, _ := json.Marshal(map[string][]storeScrub{"brokers": stores}) // plain data cannot fail
	err = t.show(cmd, append(body, '\n'), err, func(out *table) {
		for _, s := range stores {
			out.row("broker:", s.Broker+" at "+s.Address)
			out.scrub(&s.ScrubStatus)
		}
	})
	if i := slices.IndexFunc(stores, func(s storeScrub) bool { return !s.Sound() }); i >= 0 && err == nil {
		return &exitError{exitDegraded, fmt.Errorf("the store of %s at %s is damaged", stores[i].Broker, stores[i].Address)}
	}
	return err
}

func (t *adminClient) askScrubs(ctx context.Context, start bool) (stores []storeScrub, err error) {
	cluster, err := t.connect()
	if err != nil {
		return nil, err
	}
	answers, omitted, err := cluster.Scrub(ctx, t.broker, start)
	t.name(omitted)
	for _, a := range answers {
		stores = append(stores, storeScrub{a.Name, a.Addr, a.Output})
	}
	return stores, err
}

func pauseScrub(ctx context.Context) error {
	now := clock.Real{}
	timer := now.NewTimer()
	defer timer.Disarm()
	timer.Arm(now.NowMillis() + scrubPollMs)
	select {
	case <-timer.C():
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (t *table) scrub(s *broker.ScrubStatus) {
	if s.Running {
		t.row("running:", number(s.CheckedBytes)+" of "+number(s.TotalBytes)+" bytes are checked")
	}
	last := "none yet"
	if s.LastEndedMs > 0 {
		last = instantText(s.LastEndedMs)
	}
	t.row("last full check:", last)
	t.row("since the start:", number(s.Found)+" found, "+number(s.Repaired)+" repaired")
	for _, d := range s.Damaged {
		t.row("withheld:", d.String()+": "+d.Reason)
	}
	if s.MoreDamaged {
		t.row("withheld:", "possibly more than the list holds")
	}
	if s.DroppedRecords > 0 {
		t.row("dropped:", number(s.DroppedRecords)+" intact records after a gap in the log, at the start")
	}
	if s.LostBytes > 0 {
		t.row("lost:", "the last "+number(s.LostBytes)+" bytes of the log were missing at the start")
	}
	if s.DamagedTimers > 0 {
		t.row("damaged timers:", number(s.DamagedTimers))
	}
	if s.Error != "" {
		t.row("not checked:", s.Error)
	}
}
