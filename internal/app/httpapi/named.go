package httpapi

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"github.com/wheelmq/wheelmq/control"
)

type namedControl interface {
	NamedTimers(ctx context.Context, f control.NamedFilter) (control.NamedPage, error)
	PauseNamed(ctx context.Context, topic, key string) (control.NamedTimer, error)
	ResumeNamed(ctx context.Context, topic, key string) (control.NamedTimer, error)
	ChangeNamed(ctx context.Context, topic, key string, to control.NamedChange) (control.NamedTimer, error)
	EndNamed(ctx context.Context, topic, key string) error
}

// namedAction changes one named timer.
type namedAction func(ctx context.Context, r *request, topic, key string) (any, error)

func (a *API) namedRoutes() []route {
	change := namedRoute(http.MethodPost, "/change", "change its rule, next run or limits", a.changeNamed)
	change.params = append(change.params, "repeat", "at", "until", "times", "missed")
	change.example += "&repeat=@daily"
	return []route{
		{
			method: http.MethodGet, path: Prefix + "named", about: "list replaceable and recurring messages",
			params: []string{"topic", "prefix", "recurring", "after", "limit"}, serve: a.named,
		},
		namedRoute(http.MethodPost, "/pause", "pause one", func(ctx context.Context, r *request, topic, key string) (any, error) {
			return result(r.operator.PauseNamed(ctx, topic, key))
		}),
		namedRoute(http.MethodPost, "/resume", "resume it", func(ctx context.Context, r *request, topic, key string) (any, error) {
			return result(r.operator.ResumeNamed(ctx, topic, key))
		}),
		change,
		namedRoute(http.MethodDelete, "", "end it", func(ctx context.Context, r *request, topic, key string) (any, error) {
			return nil, r.operator.EndNamed(ctx, topic, key)
		}),
	}
}

// namedRoute takes the name from the query, because a path cannot carry every key.
func namedRoute(method, suffix, about string, act namedAction) route {
	path := Prefix + "named" + suffix
	return route{
		method: method, path: path, about: about, example: path + "?topic=orders&key=report", params: []string{"topic", "key"},
		serve: func(r *request) (any, error) {
			topic, key := r.query.Get("topic"), r.query.Get("key")
			if topic == "" || key == "" {
				return nil, invalid("want the parameters topic and key")
			}
			return act(context.WithoutCancel(r.Context()), r, topic, key)
		},
	}
}

func (a *API) named(r *request) (_ any, err error) {
	f := control.NamedFilter{Topic: r.query.Get("topic"), KeyPrefix: r.query.Get("prefix"), After: r.query.Get("after")}
	if r.has("recurring") {
		if f.Recurring, err = strconv.ParseBool(r.query.Get("recurring")); err != nil {
			return nil, invalid("recurring=%q: want true or false", r.query.Get("recurring"))
		}
	}
	limit, err := r.limit()
	if err != nil {
		return nil, err
	}
	const maxPage = 10_000
	f.Limit = min(max(limit, 1), maxPage)
	page, err := r.operator.NamedTimers(r.Context(), f)
	if limit == 0 { // only the total, as in the other lists
		page.Timers, page.Next = page.Timers[:0], ""
	}
	return result(page, err)
}

func (a *API) changeNamed(ctx context.Context, r *request, topic, key string) (_ any, err error) {
	var to control.NamedChange
	if r.has("repeat") {
		to.Repeat = new(r.query.Get("repeat"))
	}
	if r.has("missed") {
		to.Missed = new(r.query.Get("missed"))
	}
	if r.has("times") {
		to.Times = new(int64)
		if *to.Times, err = r.integer("times"); err != nil {
			return nil, err
		}
	}
	if to.Due, err = r.optionalTime("at"); err != nil {
		return nil, err
	}
	if r.has("until") && r.query.Get("until") == "" {
		to.Until = &time.Time{}
	} else if to.Until, err = r.optionalTime("until"); err != nil {
		return nil, err
	}
	if to == (control.NamedChange{}) {
		return nil, invalid("nothing to change: want repeat, at, until, times or missed")
	}
	return result(r.operator.ChangeNamed(ctx, topic, key, to))
}

func (r *request) optionalTime(name string) (t *time.Time, err error) {
	ms, err := r.instant(name)
	if r.has(name) {
		t = new(time.UnixMilli(ms))
	}
	return t, err
}
