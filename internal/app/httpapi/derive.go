package httpapi

import (
	"cmp"
	"encoding/json"
	"net/http"
	"reflect"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/internal/app/operations"
)

// withActions adds the actions that an OpenAPI document lacks.
func withActions(document string) string {
	for _, action := range operations.Actions() {
		head, method := "\n  "+Prefix+action.Path()+":", "\n    "+strings.ToLower(action.Method())+":"
		if onlyForOperators(action) {
			head = strings.Replace(head, Prefix, OperationsPrefix, 1)
		}
		_, rest, hasPath := strings.Cut(document, head)
		if !hasPath {
			document = strings.Replace(document, "\ncomponents:", head+"\ncomponents:", 1)
		}
		if item, _, _ := strings.Cut(rest, "\n  /"); !strings.Contains(item, method) {
			operation, _ := json.Marshal(operationOf(action)) // plain data cannot fail, and JSON is YAML
			document = strings.Replace(document, head, head+method+" "+string(operation), 1)
		}
	}
	return document
}

func operationOf(action *row) object {
	parameters := []object{}
	for _, p := range action.Parameters {
		place := map[bool]string{true: "path", false: "query"}[p.InPath]
		parameters = append(parameters, object{"name": p.Name, "in": place, "required": p.Required, "schema": schemaOf(p.Type)})
	}
	content := func(t reflect.Type) object { return object{jsonType: object{"schema": schemaOf(t)}} }
	success := object{"description": "The result, with the member leftOut if a broker group is left out", "content": content(action.Out)}
	responses := object{strconv.Itoa(cmp.Or(action.Status, http.StatusOK)): success, "default": object{"$ref": "#/components/responses/Error"}}
	if action.Out == reflect.TypeFor[none]() {
		responses["204"] = object{"description": "Done"}
	}
	id := strings.NewReplacer(" ", "-", "/", "-", "{", "", "}", "").Replace(strings.ToLower(action.Route))
	operation := object{"operationId": id, "summary": action.About, "parameters": parameters, "responses": responses}
	if action.Body != "" || action.OrBody {
		operation["requestBody"] = object{"required": !action.OrBody, "content": content(action.In)}
	}
	return operation
}

// schemaOf describes the JSON of a type, which must not contain itself. The empty schema allows any value.
func schemaOf(t reflect.Type) object {
	switch kind := t.Kind(); {
	case reflect.PointerTo(t).Implements(unmarshaler): // such as a time, which has several forms
	case kind == reflect.Pointer:
		return schemaOf(t.Elem())
	case kind == reflect.String, t == reflect.TypeFor[[]byte]():
		return object{"type": "string"}
	case kind == reflect.Bool:
		return object{"type": "boolean"}
	case reflect.Zero(t).CanInt():
		return object{"type": "integer", "format": "int64"}
	case kind == reflect.Slice:
		return object{"type": "array", "items": schemaOf(t.Elem())}
	case kind == reflect.Struct:
		properties := object{}
		for name, member := range memberTypes(t) {
			properties[name] = schemaOf(member)
		}
		return object{"type": "object", "properties": properties}
	}
	return object{}
}
