package web

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/operations"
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

func (r *request) clock() control.ClockState {
	state, _ := r.view.Clock() // a view has read it already
	return state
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

func (r *request) leftOutNames() (names []string) {
	for _, l := range r.LeftOut() {
		names = append(names, l.Broker)
	}
	return names
}

// Missed names the groups that the act before this page left out.
func (r *request) Missed() string {
	known := func(name string) bool { return r.view != nil && slices.Contains(r.view.Names, name) }
	names := slices.DeleteFunc(strings.Split(r.Get("missed"), ","), func(name string) bool { return !known(name) })
	return strings.Join(names, ", ")
}

// doubt says of something that was not found that a group which is left out may have it.
func (r *request) doubt(err error) error {
	if r.view != nil && (errors.Is(err, control.ErrNotFound) || errors.Is(err, admin.ErrNotFound)) {
		return r.view.Doubt(err)
	}
	return err
}
