package httpapi

import (
	"context"
	"fmt"
	"net/http"

	"github.com/wheelmq/wheelmq/control"
)

// purgeControl is optional, so that Control keeps the methods that it was released with.
type purgeControl interface {
	Purge(ctx context.Context, p control.Purge) (control.Purged, error)
}

func (a *API) purgeRoutes() []route {
	const path = Prefix + "purge"
	params := []string{"topic", "storedBefore"}
	return []route{
		{
			method: http.MethodGet, path: path, about: "count what a purge of a topic would take",
			example: path + "?topic=orders", params: params, serve: servePurge,
		},
		{
			method: http.MethodPost, path: path, about: "empty a topic without deleting it",
			example: path + "?topic=orders&storedBefore=-1h", params: params, serve: servePurge,
		},
	}
}

func servePurge(r *request) (_ any, err error) {
	c, ok := r.operator.(purgeControl)
	if !ok {
		return nil, fmt.Errorf("a purge: %w", control.ErrNotFound)
	}
	p := control.Purge{Topic: r.query.Get("topic"), DryRun: r.Method == http.MethodGet}
	if p.Topic == "" {
		return nil, invalid("want the parameter topic")
	}
	if p.BeforeMs, err = r.instant("storedBefore"); err != nil {
		return nil, err
	}
	if r.query.Has("storedBefore") && p.BeforeMs <= 0 {
		return nil, invalid("storedBefore: want a time, or leave it out to purge all messages")
	}
	return result(c.Purge(context.WithoutCancel(r.Context()), p))
}
