package node

import (
	"net/http"

	"github.com/wheelmq/wheelmq/console/gate"
	"github.com/wheelmq/wheelmq/console/web"
)

// Console returns the web console, which the HTTP port serves under /console/.
func (i *Instance) Console() http.Handler {
	opts := web.Options{
		Control: i.control, Cluster: i.operations, Health: i.Health, Log: i.log.WithField("part", "console"),
		Gate: gate.Gate{Users: i.access.Guard(), AdminToken: i.adminToken()},
	}
	if test := i.cfg.Test; test != nil && test.API {
		opts.Test, opts.Gate.TestToken = true, test.Token
	}
	return web.New(opts)
}
