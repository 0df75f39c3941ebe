package httpapi

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// documented are the operations of openapi.yaml, as "GET /test/clock", with their query parameters.
func documented(t *testing.T) map[string][]string {
	t.Helper()
	all := make(map[string][]string)
	paths, _, found := strings.Cut(writtenContract, "\ncomponents:\n")
	require.True(t, found, "the document has no components")
	pathLine, methodLine := regexp.MustCompile(`^  (/\S*):$`), regexp.MustCompile(`^    (get|put|post|delete):$`)
	inline, shared := regexp.MustCompile(`- \{name: "?(\w+)"?, in: query`), regexp.MustCompile(`parameters/(\w+)"`)
	var path, operation string
	for line := range strings.Lines(paths) {
		line = strings.TrimRight(line, "\n")
		if m := pathLine.FindStringSubmatch(line); m != nil {
			path, operation = m[1], ""
		} else if m := methodLine.FindStringSubmatch(line); m != nil {
			operation = strings.ToUpper(m[1]) + " " + path
			all[operation] = nil
		} else if m := inline.FindStringSubmatch(line); m != nil {
			all[operation] = append(all[operation], m[1])
		} else if m := shared.FindStringSubmatch(line); m != nil {
			name := map[string]string{"Limit": "limit", "Timeout": "timeout", "Patience": "timeout", "OneBroker": "broker"}[m[1]]
			if name != "" {
				all[operation] = append(all[operation], name)
			}
		}
	}
	return all
}

func TestRoutes_AreThoseOfTheDocument(t *testing.T) {
	t.Parallel()
	document := documented(t)
	routes := New(Options{}).routes
	operators := Operations(Options{}, new(operations.Cluster))
	routes = append(routes, lists.Where(operators.routes, func(r route) bool { return strings.HasPrefix(r.path, OperationsPrefix+"users") })...)
	for _, r := range routes {
		name := r.Method() + " " + r.path
		params, there := document[name]
		if !there {
			assert.True(t, slices.Contains(operations.Actions(), r.row), "%s is not in openapi.yaml", name)
			continue
		}
		delete(document, name)
		slices.Sort(params)
		served := slices.Sorted(slices.Values(r.params))
		assert.EqualSlices(t, params, served, name)
	}
	for name := range document {
		t.Errorf("%s of openapi.yaml is not served", name)
	}
}

func TestHelp_ShowsEveryRoute(t *testing.T) {
	t.Parallel()
	a := New(Options{})
	status, body := call(a, "GET", Prefix, "")
	require.Equal(t, status, 200, "%s", body)
	for _, r := range a.routes {
		assert.Contains(t, body, r.curl("http://127.0.0.1:9878", &guard{open: true}))
		assert.Contains(t, body, r.About)
	}
	if status, body := call(a, "GET", Prefix+"openapi.yaml", ""); status != 200 || body != string(OpenAPI) {
		t.Errorf("status %d, %d bytes of the document", status, len(body))
	}
}

func TestHelp_KeepsTheSchemeOfTheRequest(t *testing.T) {
	t.Parallel()
	_, body := call(New(Options{}), "GET", "https://127.0.0.1:9878"+Prefix, "")
	assert.True(t, strings.Contains(body, "'https://127.0.0.1:9878"+Prefix), "no example uses HTTPS")
}
