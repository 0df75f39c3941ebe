package web

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/base/collect"
)

// cluster returns that of the options, or one that has only this server's broker.
func (r *request) cluster() *operations.Cluster {
	if r.opts.Cluster != nil {
		return r.opts.Cluster
	}
	return &operations.Cluster{
		Client: admin.New(admin.Options{}),
		Groups: func(context.Context) ([]admin.BrokerGroup, error) { return nil, nil },
		Own:    &operations.Local{Name: r.BrokerName, Control: r.control, Health: r.opts.Health},
	}
}

// Several reports whether the cluster has more than one broker group.
func (r *request) Several() bool { return r.view != nil && r.view.Several() }

// Brokers returns the names of the groups that answer.
func (r *request) Brokers() (names []string) {
	if r.view != nil {
		for _, m := range r.view.Members() {
			names = append(names, m.Name)
		}
	}
	return names
}

// Covered names the groups that a screen sums, if there are several or this server is none of them.
func (r *request) Covered() string {
	if r.covers != allGroups || (!r.Several() && r.broker != nil) {
		return ""
	}
	return strings.Join(r.Brokers(), ", ")
}

// LeftOut returns the groups that the page lacks.
func (r *request) LeftOut() []operations.LeftOut {
	if r.view == nil {
		return nil
	}
	return r.view.LeftOut
}

func (r *request) leftOutNames() []string {
	return collect.Map(r.LeftOut(), func(l operations.LeftOut) string { return l.Broker })
}

// Missed names the groups that the act before this page left out.
func (r *request) Missed() string { return strings.Join(r.missed(), ", ") }

func (r *request) missed() []string { return r.brokersIn("missed") }

// brokersIn returns the groups that a field lists. It drops other words, which anybody can put into a link.
func (r *request) brokersIn(field string) []string {
	return slices.DeleteFunc(strings.Split(r.Get(field), ","), func(name string) bool { return r.view == nil || !r.view.Knows(name) })
}

// narrowable are the acts that must not run twice on a group. They and their previews take the field "only".
var narrowable = []string{"change", "reset"}

// only returns the one group that the request is narrowed to, or "".
func (r *request) only() string {
	if slices.Contains(narrowable, r.Name) {
		return r.Get("only")
	}
	return ""
}

// again returns the link to a new preview of this act, if it has left a group out and must not be repeated whole.
func (r *request) again() string {
	if len(r.LeftOut()) == 0 || !slices.Contains(narrowable, r.Name) {
		return ""
	}
	return r.Here("before", "", "counted", "")
}

// Repeats returns, by group, the links that repeat the act before this page only there.
func (r *request) Repeats() map[string]string {
	again := r.Get("again")
	if !slices.ContainsFunc(narrowable, func(name string) bool { return strings.HasPrefix(again, "./"+name+"?") }) {
		return nil
	}
	links := make(map[string]string)
	for _, name := range r.missed() {
		links[name] = link(again, "only", name)
	}
	return links
}

// doubt says of something that was not found that a group which is left out may have it.
func (r *request) doubt(err error) error {
	if r.view != nil && errors.Is(err, control.ErrNotFound) {
		return r.view.Doubt(err)
	}
	return err
}
