package web

import (
	"time"

	"github.com/wheelmq/wheelmq/control"
)

func loadNamed(r *request) (any, error) {
	if !r.Visitor.MayRead(r.Get("topic")) {
		return control.NamedPage{}, nil
	}
	return r.operator.NamedTimers(r.ctx, control.NamedFilter{
		Topic: r.Get("topic"), KeyPrefix: r.Get("key"), Recurring: r.Get("recurring") != "",
		After: r.form.Get("after"), Limit: pageSize,
	})
}

// timerName keeps the spaces of a key, which comes from a link.
func timerName(r *request) (topic, key string) { return r.Get("topic"), r.form.Get("key") }

func loadSeries(r *request) (any, error) {
	topic, key := timerName(r)
	if !r.Visitor.MayRead(topic) {
		return nil, errHidden
	}
	r.Title = key
	return r.view.NamedTimer(r.ctx, topic, key)
}

func pauseSeries(r *request) (string, error) {
	topic, key := timerName(r)
	return seriesLink(r.operator.PauseNamed(r.ctx, topic, key))
}

func resumeSeries(r *request) (string, error) {
	topic, key := timerName(r)
	return seriesLink(r.operator.ResumeNamed(r.ctx, topic, key))
}

func endSeries(r *request) (string, error) {
	topic, key := timerName(r)
	return "named", r.operator.EndNamed(r.ctx, topic, key)
}

// changeSeries applies the fields that are filled in.
func changeSeries(r *request) (string, error) {
	var change control.NamedChange
	if repeat := r.Get("repeat"); repeat != "" {
		change.Repeat = &repeat
	}
	if r.Get("times") != "" {
		change.Times = new(r.number("times"))
	}
	if at := r.instant("at"); at != 0 {
		change.Due = new(time.UnixMilli(at))
	}
	if until := r.instant("until"); until != 0 {
		change.Until = new(time.UnixMilli(until))
	}
	if r.bad != nil {
		return "", r.bad
	}
	topic, key := timerName(r)
	return seriesLink(r.operator.ChangeNamed(r.ctx, topic, key, change))
}

func seriesLink(t control.NamedTimer, err error) (string, error) {
	return link("series", "topic", t.Topic, "key", t.Key), err
}
