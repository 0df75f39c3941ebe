package kubernetes

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/ha/lab"
)

// The control plane has its default ports, on the loopback of the test's own network namespace.
const (
	apiServer  = "https://127.0.0.1:6443"
	kubeconfig = `
current-context: test
contexts: [{name: test, context: {cluster: test, user: test}}]
users: [{name: test, user: {token: test}}]
clusters: [{name: test, cluster: {server: "` + apiServer + `", insecure-skip-tls-verify: true}}]`
)

var apiClient = http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, MaxIdleConnsPerHost: 16}}

func callAPI(method, path, body string) ([]byte, error) {
	request, err := http.NewRequest(method, apiServer+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer test")
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := apiClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusBadRequest {
		return nil, fmt.Errorf("%s %s: %s", method, path, answer)
	}
	return answer, err
}

func startControlPlane(t *testing.T) {
	host, dir := lab.NewNetwork(t).Client, t.TempDir()
	setHosts(t, "127.0.0.1 localhost\n")
	t.Setenv("KUBECONFIG", filepath.Join(dir, "kubeconfig"))
	t.Setenv("KUBECACHEDIR", dir)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "kubeconfig"), []byte(kubeconfig), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "tokens"), []byte("test,admin,1,system:masters\n"), 0o600))
	require.NoError(t, exec.Command("openssl", "genrsa", "-out", filepath.Join(dir, "key"), "2048").Run())
	log := filepath.Join(dir, "log")
	host.Start(dir, log, "etcd", "--unsafe-no-fsync")
	server := host.Start(dir, log, "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--cert-dir=.", "--token-auth-file=tokens",
		"--bind-address=127.0.0.1", "--advertise-address="+host.IP, "--service-cluster-ip-range=10.96.0.0/24",
		"--service-account-key-file=key", "--service-account-signing-key-file=key", "--service-account-issuer=test",
		"--disable-admission-plugins=ServiceAccount")
	await.Until(t, "the API server", func() bool {
		if ended, err := server.Ended(); ended {
			t.Fatalf("the API server has ended: %v\n%s", err, require.Value(os.ReadFile(log))(t))
		}
		_, err := callAPI("GET", "/readyz", "")
		return err == nil
	})
	host.Start(dir, log, "kube-controller-manager", "--kubeconfig=kubeconfig", "--controllers=statefulset,garbagecollector",
		"--leader-elect=false", "--secure-port=0")
}

// A kubelet runs the pods that the control plane wants in one namespace. It acts only during until.
type kubelet struct {
	t         *testing.T
	namespace string
	client    *lab.Host
	slots     map[string]*slot
}

// A slot is the address and the disk that all pods of one name share.
type slot struct {
	*pod
	uid             string
	ready, stopping bool
	down            bool // the container does not start
}

func newKubelet(t *testing.T, namespace string, pods ...string) *kubelet {
	network := lab.NewNetwork(t)
	k := &kubelet{t: t, namespace: namespace, client: network.Client, slots: make(map[string]*slot)}
	hosts := require.Value(os.OpenFile("/etc/hosts", os.O_WRONLY|os.O_APPEND, 0))(t) // setHosts has replaced the machine's
	defer hosts.Close()
	for _, name := range pods {
		k.slots[name] = &slot{pod: newPod(t, network.AddHost(), name)}
		require.Value(fmt.Fprintf(hosts, "%s %s.mq-pods.%s.svc\n", k.slots[name].IP, name, namespace))(t)
	}
	require.Value(fmt.Fprintf(hosts, "%s mq.%s.svc\n", k.slots[pods[0]].IP, namespace))(t)
	return k
}

func (k *kubelet) call(method, path, body string) []byte {
	return require.Value(callAPI(method, "/api/v1/namespaces/"+k.namespace+"/"+path, body))(k.t)
}

func (k *kubelet) until(what string, holds func() bool) {
	k.t.Helper()
	for began := time.Now(); time.Since(began) < 3*await.Patience; time.Sleep(500 * time.Millisecond) {
		var pods struct{ Items []wantedPod }
		require.NoError(k.t, json.Unmarshal(k.call("GET", "pods", ""), &pods))
		for _, wanted := range pods.Items {
			k.reconcile(k.slots[wanted.Metadata.Name], wanted)
		}
		if holds() {
			return
		}
	}
	k.t.Fatalf("waited in vain for %s", what)
}

type wantedPod struct {
	Metadata struct{ Name, UID, DeletionTimestamp string }
	Spec     struct{ Containers []json.RawMessage }
}

func (k *kubelet) reconcile(s *slot, wanted wantedPod) {
	path := "pods/" + s.name
	if s.uid != wanted.Metadata.UID {
		// Only a pod with a node gets time to stop.
		k.call("POST", path+"/binding", fmt.Sprintf(`{"metadata":{"name":%q},"target":{"name":"node"}}`, s.name))
		s.uid, s.ready = wanted.Metadata.UID, false
	}
	switch deleted := wanted.Metadata.DeletionTimestamp != ""; {
	case deleted && !s.runs():
		k.call("DELETE", path+"?gracePeriodSeconds=0", "")
		return
	case deleted && !s.stopping:
		s.terminate()
		s.stopping = true
	case !s.runs() && !s.down:
		var c container
		var secret struct{ Data map[string][]byte }
		require.NoError(k.t, yaml.Unmarshal(wanted.Spec.Containers[0], &c))
		require.NoError(k.t, json.Unmarshal(k.call("GET", "secrets/mq", ""), &secret))
		s.configure(c, string(secret.Data["broker.conf"]))
		s.start()
		s.stopping = false
	}
	if ready := s.runs() && s.passes(s.Readiness); ready != s.ready {
		s.ready = ready
		const status = `{"status":{"phase":"Running","conditions":[{"type":"Ready","status":%q,"lastTransitionTime":%q}]}}`
		k.call("PATCH", path+"/status", fmt.Sprintf(status, map[bool]string{true: "True", false: "False"}[ready], time.Now().Format(time.RFC3339)))
	}
}

func (s *slot) runs() bool {
	if s.process == nil {
		return false
	}
	ended, _ := s.process.Ended()
	return !ended
}

// pods counts the pods of all sets. It returns zeros until the controller has seen the latest change.
func (k *kubelet) pods() (available, updated int) {
	var sets struct {
		Items []struct {
			Metadata struct{ Generation int }
			Status   struct{ ObservedGeneration, AvailableReplicas, UpdatedReplicas int }
		}
	}
	answer := require.Value(callAPI("GET", "/apis/apps/v1/namespaces/"+k.namespace+"/statefulsets", ""))(k.t)
	require.NoError(k.t, json.Unmarshal(answer, &sets))
	for _, set := range sets.Items {
		if set.Status.ObservedGeneration != set.Metadata.Generation {
			return 0, 0
		}
		available += set.Status.AvailableReplicas
		updated += set.Status.UpdatedReplicas
	}
	return available, updated
}
