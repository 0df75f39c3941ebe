package httpapi

import (
	"net/http"

	"github.com/wheelmq/wheelmq/auth/httpauth"
)

func (a *API) deadLetterRoutes() []route {
	const dead = Prefix + "dead-letters"
	return []route{
		{method: http.MethodGet, path: dead, about: "count dead letters by group", serve: a.deadLetterGroups},
		{
			method: http.MethodGet, path: dead + "/{group}", about: "list the dead letters that were not sent back",
			example: dead + "/billing?limit=10", params: []string{"topic", "key", "property", "from", "to", "after", "limit"},
			serve: a.unsentDeadLetters,
		},
		{
			method: http.MethodPost, path: Prefix + "messages/{id}/resend", about: "send a stored message again",
			example: Prefix + "messages/7F00000100002A9F0000000000000000/resend", params: []string{"group"}, serve: a.resend,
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

func (a *API) resend(r *request) (any, error) {
	if r.has("group") && r.query.Get("group") == "" {
		return nil, invalid("group is empty; omit it to send to every group")
	}
	return result(r.operator.Resend(r.Context(), r.PathValue("id"), r.query.Get("group"), httpauth.Who(r.Request)))
}
