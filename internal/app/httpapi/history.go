package httpapi

import (
	"net/http"
	"strings"

	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/disk/history"
)

func (a *API) historyRoutes() []route {
	return []route{{
		method: http.MethodGet, path: Prefix + "history", about: "rates, lag, lateness, pending messages and disk over time",
		params: []string{"range", "topic", "group"}, serve: a.history,
	}}
}

func (a *API) history(r *request) (any, error) {
	key, span := history.Key{Kind: history.Cluster}, history.Ranges[0]
	switch {
	case r.has("topic") && r.has("group"):
		return nil, invalid("both topic and group: give one of the two, or neither for the cluster")
	case r.has("topic"):
		key = history.Key{Kind: history.Topic, Name: r.query.Get("topic")}
	case r.has("group"):
		key = history.Key{Kind: history.Group, Name: r.query.Get("group")}
	}
	if r.has("range") {
		span = r.query.Get("range")
	}
	now, err := r.operator.Clock()
	if err != nil {
		return nil, err
	}
	q, known := history.Last(span, key, now.NowMs)
	if !known {
		return nil, invalid("range=%s: want one of %s", span, strings.Join(history.Ranges, ", "))
	}
	return result(operations.History(r.Context(), r.operator, q))
}
