package httpapi

import "slices"

// OperationsPrefix is the path prefix under which operators inspect and change pending and parked messages on any
// server. Clock and fault routes exist only below Prefix.
const OperationsPrefix = "/admin/"

// Operations returns the operators' API: operationRoutes, replication and backup, below OperationsPrefix. Its
// token grants nothing else.
func Operations(opts Options) *API {
	a := newAPI(opts, OperationsPrefix, operationsGuard)
	routes := slices.Concat(a.selfRoutes(), a.operationRoutes(), a.replicationRoutes())
	if opts.Backup != nil {
		routes = append(routes, a.backupRoute(opts.Backup))
	}
	a.serve(routes)
	return a
}

// operationRoutes are served below both prefixes.
func (a *API) operationRoutes() []route {
	return slices.Concat(a.pendingRoutes(), a.namedRoutes(), a.histogramRoutes(), a.deadLetterRoutes(), a.jobRoutes(), a.scrubRoutes())
}
