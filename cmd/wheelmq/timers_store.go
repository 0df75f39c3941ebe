package main

import (
	"context"
	"errors"
	"net/url"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/store/offline"
)

// stoppedStore stands for the server of a store in the two actions that --store allows.
type stoppedStore struct {
	operations.Control // nil, because those actions call only the methods below
	store              *broker.Stopped
}

func (s stoppedStore) ListPending(ctx context.Context, f control.PendingFilter) (control.PendingPage, error) {
	return control.ListPending(ctx, s.store, f)
}

func (s stoppedStore) CountPending(ctx context.Context, f control.PendingFilter, step time.Duration) ([]control.PendingCount, error) {
	return control.CountPending(ctx, s.store, f, step)
}

// inStore performs an action on the store of a stopped server.
func (t *adminClient) inStore(cmd *cobra.Command, action *operations.Action, values url.Values) (answer []byte, err error) {
	if action != operations.ListPending && action != operations.CountPending {
		return nil, errors.New("--store: a stopped store is read-only: use list, count or find")
	}
	err = withStore(t.store, func(*offline.Dir) (err error) {
		store, err := broker.OpenStopped(t.store, logTo(cmd.ErrOrStderr(), logrus.ErrorLevel))
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, store.Close()) }()
		view := operations.Alone(cmd.Context(), stoppedStore{store: store})
		result, err := action.Do(cmd.Context(), view, absoluteInput(values))
		if err == nil {
			answer, err = action.Report(view, result)
		}
		return err
	})
	if exit, ok := errors.AsType[*exitError](err); ok {
		return nil, exit.err // the codes of the store commands mean something else
	}
	return answer, err
}
