package httpapi

import (
	"cmp"
	"context"
	"math"
	"net/http"

	"github.com/wheelmq/wheelmq/control"
)

// putControl is optional, so that Control keeps the methods that it was released with.
type putControl interface {
	PutTopic(ctx context.Context, name string, queues int, messageType string) (control.ChangedTopic, error)
	PutGroup(ctx context.Context, name string, maxRetry *int32, ordered *bool) (retries int32, err error)
}

func (a *API) putter() (putControl, error) {
	if c, ok := a.control.(putControl); ok {
		return c, nil
	}
	return nil, &problem{http.StatusNotFound, "not-found", "this server cannot create topics and groups"}
}

func (a *API) createRoutes() []route {
	return []route{
		{
			method: http.MethodPut, path: Prefix + "topics/{topic}", about: "create a topic",
			example: Prefix + "topics/orders?queues=4", params: []string{"queues", "type"}, serve: a.createTopic,
		},
		{
			method: http.MethodPut, path: Prefix + "groups/{group}", about: "create a consumer group with a retry limit",
			example: Prefix + "groups/billing?maxRetry=16", params: []string{"maxRetry", "ordered"}, serve: a.createGroup,
		},
	}
}

// newGroup is the response of createGroup.
type newGroup struct {
	Group    string `json:"group"`
	MaxRetry int32  `json:"maxRetry"`
}

func (a *API) createTopic(r *request) (any, error) {
	var body struct {
		Queues *int32 `json:"queues"`
		Type   string `json:"type"`
	}
	fromQuery := func() error {
		body.Type = r.URL.Query().Get("type")
		return r.optionalInt32("queues", &body.Queues)
	}
	if err := r.bodyOrQuery(&body, fromQuery); err != nil {
		return nil, err
	}
	queues := 0
	if body.Queues != nil {
		if queues = int(*body.Queues); queues < 1 {
			return nil, invalid("queues: %d, want 1 or more", queues)
		}
	}
	c, err := a.putter()
	if err != nil {
		return nil, err
	}
	return result(c.PutTopic(r.Context(), r.PathValue("topic"), queues, body.Type))
}

func (a *API) createGroup(r *request) (any, error) {
	var body struct {
		MaxRetry *int32 `json:"maxRetry"`
		Ordered  *bool  `json:"ordered"`
	}
	fromQuery := func() error {
		ordered, err := r.flag("ordered")
		if r.has("ordered") {
			body.Ordered = &ordered
		}
		return cmp.Or(err, r.optionalInt32("maxRetry", &body.MaxRetry))
	}
	if err := r.bodyOrQuery(&body, fromQuery); err != nil {
		return nil, err
	}
	if body.MaxRetry != nil && *body.MaxRetry < 0 {
		return nil, invalid("maxRetry: %d, want 0 or more", *body.MaxRetry)
	}
	c, err := a.putter()
	if err != nil {
		return nil, err
	}
	made := newGroup{Group: r.PathValue("group")}
	made.MaxRetry, err = c.PutGroup(r.Context(), made.Group, body.MaxRetry, body.Ordered)
	return result(made, err)
}

// optionalInt32 reads a 32-bit parameter if it is present.
func (r *request) optionalInt32(name string, into **int32) error {
	if !r.has(name) {
		return nil
	}
	n, err := r.integer(name)
	if err != nil {
		return err
	}
	if n > math.MaxInt32 {
		return invalid("%s: %d is too large", name, n)
	}
	small := int32(n)
	*into = &small
	return nil
}
