package httpapi

import (
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	goyaml "go.yaml.in/yaml/v3"
)

// messagesContract describes the paths below MessagesPrefix, and those below OperationsPrefix that OpenAPI lacks.
//
//go:embed v1.yaml
var messagesContract []byte

// object is a part of an OpenAPI document.
type object = map[string]any

// child returns a member that is an object, or nil.
func child(parent object, path ...string) object {
	for _, name := range path {
		parent, _ = parent[name].(object)
	}
	return parent
}

// describe returns messagesContract as JSON, with the routes of the operators' API added from OpenAPI.
func describe(operators *API) ([]byte, error) {
	var document, others object
	if err := errors.Join(goyaml.Unmarshal(messagesContract, &document), goyaml.Unmarshal([]byte(operators.contract()), &others)); err != nil {
		return nil, fmt.Errorf("httpapi: read the contracts: %w", err)
	}
	paths := child(document, "paths")
	for _, r := range operators.routes {
		method := strings.ToLower(r.Method())
		if child(paths, r.path, method) != nil {
			continue
		}
		item := child(others, "paths", r.path)
		operation := child(item, method)
		if operation == nil {
			return nil, fmt.Errorf("httpapi: no contract describes %s %s", r.Method(), r.path)
		}
		shared, _ := item["parameters"].([]any)
		own, _ := operation["parameters"].([]any)
		parameters := slices.Concat(shared, own)
		// The routes that a test server has too lack the parameter there.
		if r.AsksCluster() && !strings.Contains(writtenContract, "\n  "+r.path+":") {
			parameters = append(parameters, object{"$ref": "#/components/parameters/OneBroker"})
		}
		if len(parameters) > 0 {
			operation["parameters"] = parameters
		}
		operation["tags"] = []string{"admin"}
		if paths[r.path] == nil {
			paths[r.path] = object{}
		}
		child(paths, r.path)[method] = operation
	}
	adopt(child(document, "components"), child(others, "components"), maps.Clone(document))
	return json.Marshal(document)
}

// adopt copies the components that a value refers to, directly or through others.
func adopt(into, from object, value any) {
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			adopt(into, from, element)
		}
	case object:
		reference, _ := value["$ref"].(string)
		kind, name, refers := strings.Cut(strings.TrimPrefix(reference, "#/components/"), "/")
		if component := child(from, kind, name); refers && component != nil && child(into, kind, name) == nil {
			child(into, kind)[name] = component
			adopt(into, from, component)
		}
		for _, member := range slices.Collect(maps.Values(value)) {
			adopt(into, from, member)
		}
	}
}
