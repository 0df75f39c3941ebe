package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/wheelmq/wheelmq/broker/attribute"
	"github.com/wheelmq/wheelmq/control"
)

// attributeControl is optional, so that Control keeps the methods that it was released with.
type attributeControl interface {
	Attributes(ctx context.Context, of control.Owner) ([]attribute.Setting, error)
	SetAttributes(ctx context.Context, of control.Owner, values attribute.Values) error
}

func (a *API) attributeRoutes() []route {
	const path = Prefix + "attributes"
	return []route{
		{
			method: http.MethodGet, path: path, about: "the attributes of a topic or a group",
			example: path + "?topic=orders", params: []string{"topic", "group"}, serve: serveAttributes,
		},
		{
			method: http.MethodPost, path: path, about: "change some of them; an empty value removes one",
			example: path + "?topic=orders", body: `{"dedup.window":"1h"}`, params: []string{"topic", "group"}, serve: serveAttributes,
		},
	}
}

func serveAttributes(r *request) (any, error) {
	c, ok := r.operator.(attributeControl)
	if !ok {
		return nil, fmt.Errorf("attributes: %w", control.ErrNotFound)
	}
	of := control.Owner{Topic: r.query.Get("topic"), Group: r.query.Get("group")}
	if (of.Topic == "") == (of.Group == "") {
		return nil, invalid("want either the parameter topic or the parameter group")
	}
	if r.Method == http.MethodPost {
		values, err := r.attributeValues()
		if err != nil {
			return nil, err
		}
		if err := c.SetAttributes(context.WithoutCancel(r.Context()), of, values); err != nil {
			return nil, err
		}
	}
	list, err := c.Attributes(r.Context(), of)
	return result(map[string]any{"attributes": append([]attribute.Setting{}, list...)}, err)
}

// attributeValues reads an object whose members are texts, numbers, booleans or null.
func (r *request) attributeValues() (attribute.Values, error) {
	var body map[string]json.RawMessage
	if err := r.decode(&body); err != nil {
		return nil, err
	}
	var assignments []string
	for name, raw := range body {
		var value string
		if json.Unmarshal(raw, &value) != nil {
			value = string(raw) // the broker judges it
		}
		assignments = append(assignments, name+"="+value)
	}
	values, err := attribute.ParseValues(assignments...)
	if err != nil {
		return nil, invalid("%v", err)
	}
	return values, nil
}
