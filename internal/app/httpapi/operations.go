package httpapi

import (
	"slices"

	"github.com/wheelmq/wheelmq/internal/app/operations"
)

// OperationsPrefix is the path prefix under which operators inspect and change pending and parked messages on any
// server. Clock and fault routes exist only below Prefix.
const OperationsPrefix = "/admin/"

// Operations returns the operators' API: operationRoutes, replication and backup, below OperationsPrefix. Its
// token grants nothing else.
func Operations(opts Options) *API { return ClusterOperations(opts, nil) }

// ClusterOperations is Operations for all groups of a cluster. A nil cluster means only Options.Control.
func ClusterOperations(opts Options, cluster *operations.Cluster) *API {
	a := newAPI(opts, OperationsPrefix, operationsGuard)
	a.cluster = cluster
	routes := slices.Concat(covering(noBroker, a.selfRoutes()), a.operationRoutes(), covering(thisServer, a.replicationRoutes()))
	if cluster != nil {
		routes = append(routes, a.userRoutes()...)
	}
	if opts.Backup != nil {
		routes = append(routes, a.backupRoute(opts.Backup))
	}
	a.serve(routes)
	return a
}

// operationRoutes are served below both prefixes.
func (a *API) operationRoutes() []route {
	return append(a.clusterRoutes(), covering(thisServer, a.scrubRoutes())...)
}

func (a *API) clusterRoutes() []route {
	return covering(allGroups, slices.Concat(
		a.pendingRoutes(), a.namedRoutes(), a.histogramRoutes(), a.deadLetterRoutes(), a.jobRoutes(), a.attributeRoutes(),
		a.purgeRoutes(), a.historyRoutes(),
	))
}
