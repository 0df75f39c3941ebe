package httpapi

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// route is one path and method.
type route struct {
	method, path string
	about        string
	example      string   // example path and query; empty means path
	body         string   // example body
	params       []string // allowed query parameters
	status       int      // success status; 0 means 200, or 204 without a result
	covers       coverage // below OperationsPrefix
	lists        bool     // its result holds the bodies of messages, so it waits for a turn
	serve        func(*request) (any, error)
}

// table returns all routes in the order of the help text.
func (a *API) table() []route {
	var all []route
	for _, part := range [][]route{
		a.selfRoutes(), a.clockRoutes(), a.messageRoutes(), a.operationRoutes(),
		a.createRoutes(), a.faultRoutes(), a.diagnosticRoutes(), a.restartRoutes(), a.replicationRoutes(),
	} {
		all = append(all, part...)
	}
	return all
}

func (a *API) selfRoutes() []route {
	return []route{
		{method: http.MethodGet, path: Prefix, about: "this text", serve: a.help},
		{method: http.MethodGet, path: Prefix + "openapi.yaml", about: "the contract, in OpenAPI", serve: a.openAPI},
	}
}

// pathItem matches a path of the OpenAPI document with its operations.
var pathItem = regexp.MustCompile(`(?m)^  (/\S*):\n(?:(?:    .*)?\n)*`)

// openAPI returns the whole document below Prefix, and elsewhere the paths that this API serves.
func (a *API) openAPI(*request) (any, error) {
	if a.prefix == Prefix {
		return yaml(OpenAPI), nil
	}
	document := strings.ReplaceAll(string(OpenAPI), " "+Prefix, " "+a.prefix)
	return yaml(pathItem.ReplaceAllStringFunc(document, func(item string) string {
		if slices.ContainsFunc(a.routes, func(r route) bool { return strings.HasPrefix(item, "  "+r.path+":") }) {
			return item
		}
		return ""
	})), nil
}
