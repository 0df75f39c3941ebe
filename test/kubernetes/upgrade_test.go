package kubernetes

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// upgrading returns the flags with which Helm renders an upgrade of a release that has these objects, by name.
// TestControlPlane asks a real API server instead.
func upgrading(t *testing.T, objects map[string]string) []string {
	resources := func(version string, kinds ...string) string {
		for i, kind := range kinds {
			kinds[i] = fmt.Sprintf(`{"name":"%ss","kind":%q,"namespaced":true}`, strings.ToLower(kind), kind)
		}
		return fmt.Sprintf(`{"groupVersion":%q,"resources":[%s]}`, version, strings.Join(kinds, ","))
	}
	const group = `{"name":%q,"versions":[{"groupVersion":"%[1]s/v1","version":"v1"}]}`
	answers := map[string]string{
		"/version":        `{"major":"1","minor":"34","gitVersion":"v1.34.0"}`,
		"/api":            `{"versions":["v1"]}`,
		"/apis":           `{"groups":[` + fmt.Sprintf(group, "apps") + "," + fmt.Sprintf(group, "policy") + "]}",
		"/api/v1":         resources("v1", "Pod", "Secret", "Service", "PersistentVolumeClaim"),
		"/apis/apps/v1":   resources("apps/v1", "StatefulSet"),
		"/apis/policy/v1": resources("policy/v1", "PodDisruptionBudget"),
	}
	maps.Copy(answers, objects)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := answers[r.URL.Path] + answers[path.Base(r.URL.Path)]
		if answer == "" {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, answer)
	}))
	t.Cleanup(server.Close)
	t.Setenv("KUBECACHEDIR", t.TempDir())
	return []string{
		"--is-upgrade", "--dry-run=server", "--disable-openapi-validation", "--kubeconfig", os.DevNull, "--kube-apiserver", server.URL,
	}
}

func TestUpgrade_StopsNoSecondPod(t *testing.T) {
	requireHelm(t)
	sets := ofKind(render(t, "groups: [a]"), "StatefulSet")
	// A pod is ready (r), ready and updated (u), down (d), stopping (s) or missing (-). The name servers come first.
	for _, c := range []struct{ pods, values, partitions string }{
		{"rrr rrr", "", "00"},
		{"drr r-r", "", "33"},
		{"rsr rrd", "", "30"},
		{"rdu drd", "", "02"},
		{"rdd rrr", "", "03"},
		{"ddd ---", "", "00"},
		{"drr drr", "updateWithPodsDown: true", "00"},
	} {
		pods := make(map[string]string)
		for i, states := range strings.Fields(c.pods) {
			updated := fmt.Sprintf(`"annotations":{"checksum/pod":%q}`, sets[i].Spec.Template.Metadata.Annotations["checksum/pod"])
			for index, state := range states {
				const pod = `{"apiVersion":"v1","kind":"Pod","metadata":{%s},"status":{"conditions":[{"type":"Ready","status":%q}]}}`
				pods[fmt.Sprint(sets[i].Metadata.Name, "-", index)] = map[rune]string{
					'r': fmt.Sprintf(pod, "", "True"),
					'u': fmt.Sprintf(pod, updated, "True"),
					'd': fmt.Sprintf(pod, "", "False"),
					's': fmt.Sprintf(pod, `"deletionTimestamp":"2026-01-01T00:00:00Z"`, "True"),
				}[state]
			}
		}
		partitions := ""
		for _, set := range ofKind(render(t, "groups: [a]\n"+c.values, upgrading(t, pods)...), "StatefulSet") {
			partitions += fmt.Sprint(set.Spec.Strategy.Rolling.Partition)
		}
		assert.Equal(t, partitions, c.partitions, "with the pods %s", c.pods)
	}
}

func TestUpgrade_KeepsTheClaimTemplate(t *testing.T) {
	requireHelm(t)
	flags := upgrading(t, map[string]string{"mq": `{"apiVersion":"apps/v1","kind":"StatefulSet",
		"spec":{"replicas":1,"volumeClaimTemplates":[{"spec":{"resources":{"requests":{"storage":"10Gi"}}}}]}}`})
	for _, size := range []string{"1.5Ti", "10240Mi", "20000000000"} {
		out, err := helmTemplate("storage: {size: "+size+"}", flags...)
		require.NoError(t, err, "%s", out)
		assert.Contains(t, string(out), `storage: "10Gi"`)
	}
	out, _ := helmTemplate("storage: {size: 10G}", flags...)
	assert.Contains(t, string(out), "have 10Gi and cannot shrink to 10G")
}
