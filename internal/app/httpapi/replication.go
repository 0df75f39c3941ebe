package httpapi

import (
	"context"
	"net/http"

	"github.com/wheelmq/wheelmq/broker/replica"
)

func (a *API) replicationRoutes() []route {
	return []route{
		{
			method: http.MethodGet, path: Prefix + "replication", about: "this broker's role, slaves and lag",
			serve: func(*request) (any, error) { return result(a.control.Replication()) },
		},
		{
			method: http.MethodPost, path: Prefix + "promote", about: "make this slave the master",
			params: []string{"force"}, serve: a.changeRole(Control.Promote),
		},
		{
			method: http.MethodPost, path: Prefix + "demote", about: "make this master a slave",
			params: []string{"force"}, serve: a.changeRole(Control.Demote),
		},
	}
}

type roleChange func(Control, context.Context, replica.Change) (replica.Status, error)

func (a *API) changeRole(do roleChange) func(*request) (any, error) {
	return func(r *request) (any, error) {
		var change replica.Change
		if err := r.bodyOrQuery(&change, func() (err error) {
			change.Force, err = r.flag("force")
			return err
		}); err != nil {
			return nil, err
		}
		return result(do(a.control, r.Context(), change))
	}
}
