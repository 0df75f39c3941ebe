package httpapi

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/proxy"
	"github.com/wheelmq/wheelmq/store/backup"
)

func TestDescription_HasEveryRouteWithItsParameters(t *testing.T) {
	t.Parallel()
	log := testlog.Quiet()
	admin := Operations(Options{Log: log, Backup: func() (*backup.Snapshot, error) { return nil, nil }}, new(operations.Cluster))
	m := NewMessages(MessagesOptions{Operations: admin})
	text := require.Value(m.description())(t)
	var document object
	require.NoError(t, json.Unmarshal(text, &document))
	resolve := func(reference string) object { return child(document, strings.Split(reference, "/")[1:]...) }
	for _, match := range regexp.MustCompile(`"\$ref":"([^"]*)"`).FindAllStringSubmatch(string(text), -1) {
		assert.True(t, resolve(match[1]) != nil, "%s is missing", match[1])
	}
	served := slices.Clone(m.routes)
	for _, r := range admin.routes {
		served = append(served, messageRoute{method: r.Method(), path: r.path, params: r.params})
	}
	for _, r := range served {
		operation := child(document, "paths", r.path, strings.ToLower(r.method))
		list, _ := operation["parameters"].([]any)
		var described []string
		for _, entry := range list {
			parameter := entry.(object)
			if reference, ok := parameter["$ref"].(string); ok {
				parameter = resolve(reference)
			}
			if parameter["in"] == "query" {
				described = append(described, parameter["name"].(string))
			}
		}
		slices.Sort(described)
		if operation == nil || !slices.Equal(described, slices.Sorted(slices.Values(r.params))) {
			t.Errorf("%s %s takes %v, and its description has %v", r.method, r.path, r.params, described)
		}
		if r.operation != "" && operation["operationId"] != r.operation {
			t.Errorf("%s is described as %v", r.operation, operation["operationId"])
		}
		delete(child(document, "paths", r.path), strings.ToLower(r.method))
	}
	for path := range child(document, "paths") {
		assert.Equal(t, len(child(document, "paths", path)), 0, "%s has operations that are not served", path)
	}
}

func FuzzParseHandle(f *testing.F) {
	f.Add(encodeHandle(proxy.Delivery{Topic: "T", Group: "G", Handle: "0 1800000000000 60000 1 0 broker-a 2 0 4096", ReconsumeTimes: 3}))
	f.Fuzz(func(t *testing.T, text string) {
		d, ok := parseHandle(text)
		if !ok {
			return
		}
		if again, ok := parseHandle(encodeHandle(d)); !ok || again != d || d.ReconsumeTimes < 0 {
			t.Errorf("%q is read as %+v, and then as %+v", text, d, again)
		}
	})
}

func FuzzCheckUnicode(f *testing.F) {
	for _, text := range []string{"caf\xe9", "café", `\ud83d\ude00`, `\ud83d`, `\ude00\ud83d`, `\\ud83d`, `\\\udce9`, `\ud83d\u0041`, `\u12`, `\`} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		body := []byte(`"` + text + `"`)
		err := checkUnicode(body)
		var decoded string
		if json.Unmarshal(body, &decoded) != nil || strings.Contains(text, "\uFFFD") || strings.Contains(strings.ToLower(text), "fffd") {
			return
		}
		replaced := strings.Contains(decoded, "\uFFFD")
		assert.Equal(t, replaced, err != nil, "%q is decoded as %q, and the check says %v", text, decoded, err)
	})
}
