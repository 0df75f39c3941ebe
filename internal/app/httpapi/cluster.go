package httpapi

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/app/operations"
)

// A coverage says which brokers a route below OperationsPrefix speaks of. A test refuses a route without one.
type coverage int

const (
	noBroker   coverage = iota + 1
	thisServer          // BrokerHeader names its group
	allGroups           // or the one that brokerParameter names
)

const brokerParameter = "broker"

// Headers of a response.
const (
	// BrokerHeader names the group of a server that answers only for itself.
	BrokerHeader = "Wheelmq-Broker"
	// OtherBrokersHeader names the groups that a backup lacks.
	OtherBrokersHeader = "Wheelmq-Other-Brokers"
	// LeftOutHeader repeats the member leftOut.
	LeftOutHeader = "Wheelmq-Left-Out"
)

func covering(c coverage, routes []route) []route {
	for i := range routes {
		routes[i].covers = c
	}
	return routes
}

// InProcess returns the routes that cover all groups, for a program that finds the cluster itself. It admits everybody
// and must not be put on a port.
func InProcess(cluster *operations.Cluster, wireClock clock.Clock) http.Handler {
	log := logrus.New()
	log.SetOutput(io.Discard) // the program reports the errors
	a := newAPI(Options{WireClock: wireClock, Log: log}, OperationsPrefix, operationsGuard)
	a.cluster = cluster
	a.serve(a.clusterRoutes())
	return a.mux
}

func (a *API) parameters(to route) []string {
	if a.cluster != nil && to.covers == allGroups {
		return append(slices.Clone(to.params), brokerParameter)
	}
	return to.params
}

// cover serves a request for the brokers that its route covers.
func (a *API) cover(to route, r *request) (any, error) {
	switch {
	case a.cluster == nil || to.covers == noBroker:
		return to.serve(r)
	case to.covers == thisServer:
		r.responseHeader.Set(BrokerHeader, a.cluster.Own.Name)
		return to.serve(r)
	case r.has(brokerParameter) && r.query.Get(brokerParameter) == "":
		return nil, invalid("broker is empty; omit it to cover every group")
	}
	view, err := a.cluster.View(r.Context(), r.query.Get(brokerParameter))
	if err != nil {
		return nil, err
	}
	r.query.Del(brokerParameter)
	r.view, r.operator = view, view.Operator()
	got, err := to.serve(r)
	if err != nil || len(view.LeftOut) == 0 {
		return got, err
	}
	if Changes(to.method, to.path) {
		for i, l := range view.LeftOut {
			view.LeftOut[i].Remedy = remedyFor(l.Broker)
		}
	}
	list, _ := json.Marshal(view.LeftOut) // plain data cannot fail
	r.responseHeader.Set(LeftOutHeader, string(list))
	if got == nil {
		got = struct{}{}
	}
	return partial{got, list}, nil
}

// Changes reports whether a request below OperationsPrefix changes something.
func Changes(method, path string) bool {
	return method != http.MethodGet && !strings.HasSuffix(path, "jobs/preview")
}

// remedyFor says how to make up for a change that has missed a group.
func remedyFor(group string) string {
	if group == operations.UnknownGroups {
		group = "NAME"
	}
	return "repeat the request only with ?" + brokerParameter + "=" + url.QueryEscape(group) +
		", and without before and beforeByBroker; the other groups have made the change"
}

// partial is a result with the member leftOut.
type partial struct {
	result  any // an object in JSON
	leftOut json.RawMessage
}

// MarshalJSON implements json.Marshaler.
func (p partial) MarshalJSON() ([]byte, error) {
	object, err := json.Marshal(p.result)
	if err != nil {
		return nil, err
	}
	open := bytes.TrimSuffix(object, []byte("}"))
	if len(open) > len("{") {
		open = append(open, ',')
	}
	return slices.Concat(open, []byte(`"leftOut":`), p.leftOut, []byte("}")), nil
}

// nameOtherGroups sets OtherBrokersHeader.
func (r *request) nameOtherGroups() {
	if cluster := r.api.cluster; cluster != nil {
		if others := cluster.OtherGroups(r.Context()); len(others) > 0 {
			r.responseHeader.Set(OtherBrokersHeader, strings.Join(others, ", "))
		}
	}
}
