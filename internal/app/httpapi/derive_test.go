package httpapi

import (
	"fmt"
	"strings"
	"testing"

	goyaml "go.yaml.in/yaml/v3"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestOpenAPI_DescribesAnActionFromItsRow(t *testing.T) {
	var document object
	require.NoError(t, goyaml.Unmarshal([]byte(withActions("paths:\n  /test/purge:\n    get: {summary: mine}\ncomponents:\n")), &document))
	for operation, want := range map[string]string{
		"/test/purge get":                         "map[summary:mine]",
		"/test/purge post":                        "in:query name:topic required:true",
		"/test/purge post responses 200":          "messages:map[format:int64 type:integer]",
		"/test/jobs post requestBody":             "ids:map[items:map[type:string] type:array]",
		"/test/pending/{id} delete responses 204": "Done",
		"/admin/users/{user} get":                 "in:path name:user",
	} {
		got := fmt.Sprint(child(child(document, "paths"), strings.Fields(operation)...))
		assert.True(t, strings.Contains(got, want), "%s: %s", operation, got)
	}
	contract := Operations(Options{}, nil).contract()
	assert.True(t, strings.Contains(contract, "title: WheelMQ operations API\n") && !strings.Contains(contract, "--test-api"))
}
