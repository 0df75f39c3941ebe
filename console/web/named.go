package web

import "github.com/wheelmq/wheelmq/control"

func loadNamed(r *request) (any, error) {
	if !r.Visitor.MayRead(r.Get("topic")) {
		return control.NamedPage{}, nil
	}
	return r.view.NamedTimers(r.ctx, control.NamedFilter{
		Topic: r.Get("topic"), KeyPrefix: r.Get("key"), Recurring: r.Get("recurring") != "",
		After: r.form.Get("after"), Limit: pageSize,
	})
}

func loadSeries(r *request) (any, error) {
	topic, key := r.Get("topic"), r.form.Get("key") // the blanks around a key count
	if !r.Visitor.MayRead(topic) {
		return nil, errHidden
	}
	r.Title = key
	return r.view.NamedTimer(r.ctx, topic, key)
}
