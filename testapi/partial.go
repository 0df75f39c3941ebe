package testapi

import (
	"context"
	"fmt"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/attribute"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/httpapi"
	"github.com/wheelmq/wheelmq/internal/app/operations"
)

func (o Options) complete() httpapi.Options {
	whole, ok := o.Control.(operations.Control)
	if !ok {
		whole = partial{o.Control}
	}
	return httpapi.Options{Control: whole, Token: o.Token, WireClock: o.WireClock, Log: o.Log, Backup: o.Backup}
}

// A partial Control is another program's, and lacks the methods that came after the release of Control.
type partial struct{ Control }

var errLacking = fmt.Errorf("a method of this Control: %w", control.ErrNotFound)

func (p partial) StartJobAs(ctx context.Context, _ int64, change control.Change, user string) (control.Job, error) {
	return p.StartJob(ctx, change, user)
}

func (p partial) UndoJobAs(ctx context.Context, _, id int64, user string) (control.Job, error) {
	return p.UndoJob(ctx, id, user)
}

func (p partial) ListParked(ctx context.Context, _ string, limit int) (page control.ParkedPage, err error) {
	page.Parked, page.Total, err = p.Parked(ctx, limit)
	return page, err
}

func (partial) Broker() *broker.Broker { return nil }

func (partial) SetAttributes(context.Context, control.Owner, attribute.Values) error {
	return errLacking
}

func (partial) Scrub() (broker.ScrubStatus, error) { return broker.ScrubStatus{}, errLacking }

func (partial) StartScrub() (broker.ScrubStatus, error) { return broker.ScrubStatus{}, errLacking }

func (partial) PutGroup(context.Context, string, *int32, *bool) (int32, error) { return 0, errLacking }

func (partial) PutTopic(context.Context, string, int, string) (control.ChangedTopic, error) {
	return control.ChangedTopic{}, errLacking
}

func (partial) Attributes(context.Context, control.Owner) ([]attribute.Setting, error) {
	return nil, errLacking
}

func (partial) Purge(context.Context, control.Purge) (control.Purged, error) {
	return control.Purged{}, errLacking
}

func (partial) ResendFrom(context.Context, string, string, string, string) (control.Resent, error) {
	return control.Resent{}, operations.Invalid("this server cannot choose by topic; give the offset message ID")
}

func (partial) HoldMoves(context.Context, control.Change) error { return errLacking }

func (partial) SweepPending(context.Context, string, func(control.Pending) error) (int64, error) {
	return 0, errLacking
}
