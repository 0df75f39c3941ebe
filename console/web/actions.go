package web

import (
	"net/url"
	"strconv"

	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/operations"
)

// complete takes the coverage, the right and the default work of an act from its action.
func (a act) complete() act {
	if a.action != nil {
		a.covers, a.needs = a.action.Covers, a.action.Needs
	}
	if a.do == nil {
		a.do = a.performAction
	}
	return a
}

// performAction returns the link to the screen that shows the result.
func (a act) performAction(r *request) (string, error) {
	var filled any
	if a.body != nil {
		filled = a.body(r)
	}
	result, err := resultOf[any](r, a.action, filled)
	switch result := result.(type) {
	case control.Job:
		return link(a.next, "id", result.ID), err
	case control.Resent:
		return link(a.next, "id", result.OffsetMsgID), err
	case control.Purged:
		return link(a.next, "topic", r.Get("topic"), "removed", strconv.FormatInt(result.Messages, 10)), err
	case control.NamedTimer:
		return link(a.next, "topic", result.Topic, "key", result.Key), err
	case operations.UserList:
		r.Generated = result.Password
	}
	// Screen and field share a name, as in topic?topic=orders. q and after keep a list on its page.
	return link(a.next, a.next, r.Get(a.next), "q", r.Get("q"), "after", r.Get("after")), err
}

// resultOf performs an action with the fields of the form. An empty field counts as absent.
func resultOf[Out any](r *request, action *operations.Action, filled any) (out Out, err error) {
	if r.bad != nil {
		return out, r.bad
	}
	values := url.Values{}
	for _, p := range action.Parameters {
		text := r.Get(p.Name)
		if p.Name == "key" {
			text = r.form.Get(p.Name) // the blanks around a timer's key count
		}
		if text != "" {
			values.Set(p.Name, text)
		}
	}
	values.Set("limit", strconv.Itoa(pageSize))
	result, err := action.Do(r.ctx, r.view, operations.Input{Values: values, Filled: filled, Time: r.readTime})
	if err != nil {
		return out, err
	}
	return result.(Out), nil
}
