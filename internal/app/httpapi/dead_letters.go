package httpapi

import (
	"context"
	"net/http"

	"github.com/wheelmq/wheelmq/auth/httpauth"
	"github.com/wheelmq/wheelmq/control"
)

func (a *API) deadLetterRoutes() []route {
	const dead = Prefix + "dead-letters"
	return []route{
		{method: http.MethodGet, path: dead, about: "count dead letters by group", serve: a.deadLetterGroups},
		{
			method: http.MethodGet, path: dead + "/{group}", about: "list the dead letters that were not sent back",
			example: dead + "/billing?limit=10", params: []string{"topic", "key", "property", "from", "to", "after", "limit"},
			lists: true, serve: a.unsentDeadLetters,
		},
		{
			method: http.MethodPost, path: Prefix + "messages/{id}/resend", about: "send a stored message again",
			example: Prefix + "messages/7F00000100002A9F0000000000000000/resend", params: []string{"group", "topic"}, serve: a.resend,
		},
	}
}

func (a *API) deadLetterGroups(r *request) (any, error) {
	list, err := r.operator.DeadLetterGroups()
	return result(map[string]any{"groups": list}, err)
}

func (a *API) unsentDeadLetters(r *request) (any, error) {
	f, err := r.filter()
	if err != nil {
		return nil, err
	}
	selection, err := f.Selection()
	if err != nil {
		return nil, err
	}
	page, err := r.operator.DeadLetters(r.Context(), r.PathValue("group"), selection, f.After, f.Limit)
	for i := range page.DeadLetters {
		page.DeadLetters[i].Body = nonNil(page.DeadLetters[i].Body)
	}
	return result(page, err)
}

// topicResender is not part of Control, which other programs may implement.
type topicResender interface {
	ResendFrom(ctx context.Context, id, topic, group, user string) (control.Resent, error)
}

func (a *API) resend(r *request) (any, error) {
	if r.has("group") && r.query.Get("group") == "" {
		return nil, invalid("group is empty; omit it to send to every group")
	}
	id, group, user := r.PathValue("id"), r.query.Get("group"), httpauth.Who(r.Request)
	operator, able := r.operator.(topicResender)
	switch {
	case !r.has("topic"):
		return result(r.operator.Resend(r.Context(), id, group, user))
	case r.query.Get("topic") == "":
		return nil, invalid("topic is empty; omit it to search every topic")
	case !able:
		return nil, invalid("this server cannot choose by topic; give the offset message ID")
	}
	return result(operator.ResendFrom(r.Context(), id, r.query.Get("topic"), group, user))
}
