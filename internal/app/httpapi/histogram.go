package httpapi

import (
	"net/http"
	"time"

	"github.com/wheelmq/wheelmq/control"
)

func (a *API) histogramRoutes() []route {
	return []route{
		{
			method: http.MethodGet, path: Prefix + "pending/histogram", about: "what is due when, by topic",
			params: []string{"topic", "from", "to", "step"}, serve: a.histogram,
		},
		{
			method: http.MethodGet, path: Prefix + "lateness", about: "how late recent deliveries were",
			params: []string{"from", "to", "step"}, serve: a.lateness,
		},
	}
}

func (r *request) bars() (control.HistogramQuery, error) {
	f, err := r.filter()
	var step time.Duration
	if err == nil && r.has("step") {
		if step, err = r.duration("step"); err == nil && step < time.Second {
			err = invalid("step=%s: want a second or more", r.query.Get("step"))
		}
	}
	return control.HistogramQuery{Topic: f.Topic, FromMs: f.FromMs, ToMs: f.ToMs, StepMs: step.Milliseconds()}, err
}

func (a *API) histogram(r *request) (any, error) {
	q, err := r.bars()
	if err != nil {
		return nil, err
	}
	return result(r.operator.Histogram(r.Context(), q))
}

func (a *API) lateness(r *request) (any, error) {
	q, err := r.bars()
	if err != nil {
		return nil, err
	}
	return result(r.operator.Lateness(q))
}
