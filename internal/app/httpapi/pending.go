package httpapi

import (
	"context"
	"net/http"
	"time"

	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/operations"
)

func (a *API) pendingRoutes() []route {
	const pending, parked = Prefix + "pending", Prefix + "parked"
	return []route{
		{
			method: http.MethodGet, path: pending, about: "list pending messages in due order",
			example: pending + "?topic=orders&limit=10",
			params:  []string{"topic", "key", "find", "property", "from", "to", "after", "limit"}, lists: true, serve: a.pending,
		},
		{
			method: http.MethodGet, path: pending + "/counts", about: "count pending messages by topic or by due time",
			example: pending + "/counts?step=1h",
			params:  []string{"topic", "key", "property", "from", "to", "step"}, serve: a.pendingCounts,
		},
		{
			method: http.MethodPost, path: pending + "/{id}/fire", about: "deliver a pending message now",
			example: pending + "/d1800000000-4096/fire", serve: a.fire,
		},
		{
			method: http.MethodPost, path: pending + "/{id}/reschedule", about: "reschedule a pending message",
			example: pending + "/d1800000000-4096/reschedule?in=2h", params: []string{"at", "in"}, serve: a.reschedule,
		},
		{
			method: http.MethodDelete, path: pending + "/{id}", about: "cancel one",
			example: pending + "/d1800000000-4096", serve: a.cancel,
		},
		{
			method: http.MethodGet, path: parked, about: "messages that their topics refused",
			params: []string{"after", "limit"}, lists: true, serve: a.parked,
		},
		{
			method: http.MethodPost, path: parked + "/{id}/redrive", about: "deliver a parked message to its topic",
			example: parked + "/0/redrive", serve: a.changed(operations.Operator.Redrive),
		},
		{
			method: http.MethodDelete, path: parked + "/{id}", about: "forget one",
			example: parked + "/0", serve: a.changed(operations.Operator.DropParked),
		},
	}
}

// filter reads the filter for pending messages from the query.
func (r *request) filter() (f control.PendingFilter, err error) {
	f = control.PendingFilter{Topic: r.query.Get("topic"), Key: r.query.Get("key"), After: r.query.Get("after")}
	f.Property = r.query.Get("property")
	if r.has("find") {
		if f.Key != "" || r.query.Get("find") == "" {
			return f, invalid("want either key or find, for example find=order-4711")
		}
		f.Key, f.Find = r.query.Get("find"), true
	}
	if f.FromMs, err = r.instant("from"); err != nil {
		return f, err
	}
	if f.ToMs, err = r.instant("to"); err != nil {
		return f, err
	}
	f.Limit, err = r.limit()
	return f, err
}

func (a *API) pending(r *request) (any, error) {
	f, err := r.filter()
	if err != nil {
		return nil, err
	}
	page, err := r.operator.ListPending(r.Context(), f)
	// The clients of the test API read only one page.
	for a.prefix == Prefix && err == nil && page.Next != "" && len(page.Pending) < f.Limit {
		rest := f
		rest.After, rest.Limit = page.Next, f.Limit-len(page.Pending)
		var more control.PendingPage
		more, err = r.operator.ListPending(r.Context(), rest)
		page.Pending, page.Next = append(page.Pending, more.Pending...), more.Next
	}
	for n := range page.Pending {
		page.Pending[n].Body = nonNil(page.Pending[n].Body)
	}
	return result(page, err)
}

// pendingCounts is the response of GET /test/pending/counts.
type pendingCounts struct {
	Total  int64                  `json:"total"`
	Counts []control.PendingCount `json:"counts"`
}

func (a *API) pendingCounts(r *request) (any, error) {
	f, err := r.filter()
	if err != nil {
		return nil, err
	}
	var step time.Duration
	if r.has("step") {
		if step, err = r.duration("step"); err != nil {
			return nil, err
		}
		if step == 0 {
			return nil, invalid("step=%s: want a step of time", r.query.Get("step"))
		}
	}
	list, err := r.operator.CountPending(r.Context(), f, step)
	counts := pendingCounts{Counts: nonNil(list)}
	for _, c := range list {
		counts.Total += c.Messages
	}
	return result(counts, err)
}

func (a *API) fire(r *request) (any, error) {
	return nil, r.operator.FireNow(context.WithoutCancel(r.Context()), r.PathValue("id"))
}

func (a *API) cancel(r *request) (any, error) {
	return nil, r.operator.CancelPending(context.WithoutCancel(r.Context()), r.PathValue("id"))
}

// changed changes a parked message, and finishes even if the client disconnects.
func (a *API) changed(do func(operations.Operator, context.Context, string) error) func(*request) (any, error) {
	return func(r *request) (any, error) {
		return nil, do(r.operator, context.WithoutCancel(r.Context()), r.PathValue("id"))
	}
}

// rescheduleBody holds either a time or a duration from now.
type rescheduleBody struct {
	At *timeMember `json:"at"`
	In *duration   `json:"in"`
}

// rescheduled holds the new ID of a rescheduled message.
type rescheduled struct {
	ID string `json:"id"`
}

func (a *API) reschedule(r *request) (any, error) {
	var body rescheduleBody
	if err := r.bodyOrQuery(&body, func() error { return r.rescheduleQuery(&body) }); err != nil {
		return nil, err
	}
	if (body.At == nil) == (body.In == nil) {
		return nil, invalid("want either at or in, for example in=2h")
	}
	var at time.Time
	if body.At != nil {
		ms, err := r.readInstant("at", string(*body.At))
		if err != nil {
			return nil, err
		}
		at = time.UnixMilli(ms)
	} else {
		state, err := r.operator.Clock()
		if err != nil {
			return nil, err
		}
		at = time.UnixMilli(state.NowMs).Add(time.Duration(*body.In))
	}
	id, err := r.operator.Reschedule(context.WithoutCancel(r.Context()), r.PathValue("id"), at)
	return result(rescheduled{id}, err)
}

func (r *request) rescheduleQuery(body *rescheduleBody) error {
	if r.has("at") {
		body.At = new(timeMember(r.timeParameter("at")))
	}
	if r.has("in") {
		d, err := r.duration("in")
		if err != nil {
			return err
		}
		body.In = (*duration)(&d)
	}
	return nil
}

// parkedLister is an operator that has pages of parked messages. Another program's Control may have none.
type parkedLister interface {
	ListParked(ctx context.Context, after string, limit int) (control.ParkedPage, error)
}

func (a *API) parked(r *request) (any, error) {
	limit, err := r.limit()
	if err != nil {
		return nil, err
	}
	var page control.ParkedPage
	if lister, able := r.operator.(parkedLister); able {
		page, err = lister.ListParked(r.Context(), r.query.Get("after"), limit)
	} else {
		page.Parked, page.Total, err = r.operator.Parked(r.Context(), limit)
	}
	page.Parked = nonNil(page.Parked)
	for n := range page.Parked {
		page.Parked[n].Body = nonNil(page.Parked[n].Body)
	}
	return result(page, err)
}
