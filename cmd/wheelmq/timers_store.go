package main

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strconv"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/text/instant"
	"github.com/wheelmq/wheelmq/internal/text/plural"
	"github.com/wheelmq/wheelmq/store/offline"
)

// pendingCounts is the API's response to a count.
type pendingCounts struct {
	Total  int64                  `json:"total"`
	Counts []control.PendingCount `json:"counts"`
}

// page returns a page of pending messages from the server or the store, and its JSON.
func (t *adminClient) page(cmd *cobra.Command, query url.Values) (page control.PendingPage, body []byte, err error) {
	defer func() {
		if page.Scanned != "" {
			cmd.PrintErrln(oneLine("wheelmq: no index could answer, so the search read other messages too: " + page.Scanned))
		}
		if page.InTransit > 0 {
			cmd.PrintErrln("wheelmq: " + plural.Count(page.InTransit, "matching message is|matching messages are") +
				" on the way to another broker group; repeat the search")
		}
	}()
	if t.store == "" {
		body, err = t.call(cmd.Context(), http.MethodGet, "pending", query, &page)
		return page, body, err
	}
	body, err = t.stopped(cmd, query, func(ctx context.Context, s *broker.Stopped, f control.PendingFilter) (any, error) {
		page, err = control.ListPending(ctx, s, f)
		return page, err
	})
	return page, body, err
}

// counts returns the numbers of pending messages in the server or the store, and their JSON.
func (t *adminClient) counts(cmd *cobra.Command, query url.Values) (got pendingCounts, body []byte, err error) {
	if t.store == "" {
		body, err = t.call(cmd.Context(), http.MethodGet, "pending/counts", query, &got)
		return got, body, err
	}
	step, err := stepOf(query.Get("step"))
	if err != nil {
		return got, nil, err
	}
	body, err = t.stopped(cmd, query, func(ctx context.Context, s *broker.Stopped, f control.PendingFilter) (any, error) {
		list, err := control.CountPending(ctx, s, f, step)
		got.Counts = append([]control.PendingCount{}, list...)
		for _, c := range list {
			got.Total += c.Messages
		}
		return got, err
	})
	return got, body, err
}

// stopped opens the store of a stopped server and returns the result of the callback as JSON.
func (t *adminClient) stopped(
	cmd *cobra.Command, query url.Values, look func(context.Context, *broker.Stopped, control.PendingFilter) (any, error),
) (body []byte, err error) {
	f, err := filterOf(query)
	if err != nil {
		return nil, err
	}
	log := logrus.New()
	log.SetOutput(cmd.ErrOrStderr())
	log.SetLevel(logrus.ErrorLevel)
	err = withStore(t.store, func(*offline.Dir) (err error) {
		s, err := broker.OpenStopped(t.store, log)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, s.Close()) }()
		got, err := look(cmd.Context(), s, f)
		if err != nil {
			return err
		}
		body, err = json.Marshal(got)
		body = append(body, '\n')
		return err
	})
	var exit *exitError
	if errors.As(err, &exit) {
		return nil, exit.err // the codes of the store commands mean something else
	}
	return body, err
}

// filterOf reads the parameters that select messages.
func filterOf(query url.Values) (f control.PendingFilter, err error) {
	f = control.PendingFilter{
		Topic: query.Get("topic"), Key: query.Get("key"), Property: query.Get("property"), After: query.Get("after"),
	}
	if query.Has("find") {
		f.Key, f.Find = query.Get("find"), true
	}
	if f.FromMs, err = instantOf(query.Get("from")); err != nil {
		return f, err
	}
	if f.ToMs, err = instantOf(query.Get("to")); err != nil {
		return f, err
	}
	if limit := query.Get("limit"); limit != "" {
		f.Limit, err = strconv.Atoi(limit)
	}
	return f, err
}

// instantOf reads a time that addRange has made absolute; "" yields 0.
func instantOf(text string) (ms int64, err error) {
	if text == "" {
		return 0, nil
	}
	r, err := instant.Parse(text, localNow())
	return r.At.UnixMilli(), err
}
