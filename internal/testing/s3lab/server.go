// Package s3lab starts a real S3 server for a test, on loopback, behind a proxy that injects faults and counts requests.
// WHEELMQ_S3 chooses the server: garage, the default, or seaweedfs. Only the suites of make ci may call Start, because make
// test needs nothing but Go. A test that opens the bucket itself imports internal/bucket/s3.
package s3lab

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/bucket"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// The servers, as WHEELMQ_S3 names them.
const (
	Garage    = "garage"
	SeaweedFS = "seaweedfs"
)

// What every server has. Garage prescribes the form of the keys.
const (
	Bucket    = "lab-bucket"
	AccessKey = "GK0123456789abcdef01234567"
	SecretKey = "5ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2"
	Region    = "us-east-1"
)

// Kind returns the server that Start starts.
func Kind() string { return cmp.Or(strings.ToLower(os.Getenv("WHEELMQ_S3")), Garage) }

// Server is a way to the bucket: a proxy with faults and counts of its own.
type Server struct{ *Proxy }

// Start starts a server with an empty bucket, which ends with the test. It skips the test if the server is not installed and
// micromamba is missing.
func Start(t testing.TB) *Server {
	t.Helper()
	start, known := map[string]func(testing.TB, string, int){Garage: startGarage, SeaweedFS: startSeaweedFS}[Kind()]
	require.True(t, known, "WHEELMQ_S3=%s: want garage or seaweedfs", Kind())
	port := require.Value(freeport.Take(8))(t)
	start(t, t.TempDir(), port)
	return &Server{NewProxy(t, "http://"+freeport.Address(port))}
}

// Another returns a second way to the same bucket, such as that of a rival writer or of the test's own checks.
func (s *Server) Another(t testing.TB) *Server { return &Server{NewProxy(t, s.target)} }

// URL returns the value of backupTo for a prefix.
func URL(prefix string) string { return "s3://" + Bucket + "/" + prefix }

// Settings are the settings of bucket.Open for a prefix.
func (s *Server) Settings(prefix string) bucket.Settings {
	return bucket.Settings{URL: URL(prefix), Endpoint: s.Endpoint, AccessKey: AccessKey, SecretKey: SecretKey, Region: Region}
}

// Keys are the keys of broker.conf that back up to a prefix.
func (s *Server) Keys(prefix string) map[string]string {
	return map[string]string{
		"backupTo": URL(prefix), "objectStoreEndpoint": s.Endpoint, "objectStoreRegion": Region,
		"objectStoreAccessKey": AccessKey, "objectStoreSecretKey": SecretKey,
	}
}

// Env are the variables with which a command reaches the bucket. They override the developer's own.
func (s *Server) Env() []string {
	return []string{
		"AWS_ENDPOINT_URL_S3=" + s.Endpoint, "AWS_REGION=" + Region,
		"AWS_ACCESS_KEY_ID=" + AccessKey, "AWS_SECRET_ACCESS_KEY=" + SecretKey, "AWS_SESSION_TOKEN=",
	}
}

// program finds a command on the PATH, or has the pinned version installed into the user's cache.
func program(t testing.TB, command string) string {
	t.Helper()
	if path, err := exec.LookPath(command); err == nil {
		return path
	}
	_, source, _, _ := runtime.Caller(0)
	install := exec.Command(filepath.Join(filepath.Dir(source), "../../../tools/release/tool.sh"), Kind())
	var complaints bytes.Buffer
	install.Stderr = &complaints
	path, err := install.Output()
	if _, missing := exec.LookPath("micromamba"); err != nil && missing != nil {
		t.Skipf("no S3 server: install micromamba, or put %s on the PATH", command)
	}
	require.NoError(t, err, "install %s: %s", Kind(), &complaints)
	dir, _, _ := strings.Cut(string(path), ":")
	return filepath.Join(dir, command)
}

// A process is a running server.
type process struct {
	t        testing.TB
	dir, bin string
	ended    chan struct{}
}

// command keeps the developer's settings and proxies from the server.
func (p *process) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Env = p.dir, []string{"HOME=" + p.dir, "TMPDIR=" + p.dir, "PATH=" + os.Getenv("PATH"), "RUST_LOG=warn"}
	return cmd
}

// serve starts a server under a shell that kills it when its input closes, and so also when the test's process dies.
func serve(t testing.TB, dir, command string, args ...string) *process {
	t.Helper()
	p := &process{t: t, dir: dir, bin: program(t, command), ended: make(chan struct{})}
	const script = `exec 3<&0; "$@" >log 2>&1 & server=$!; (read -r _ <&3; kill -9 $server) & wait $server; kill $!`
	cmd := p.command("sh", append([]string{"-c", script, "sh", p.bin}, args...)...)
	input := require.Value(cmd.StdinPipe())(t)
	require.NoError(t, cmd.Start())
	go func() {
		_ = cmd.Wait() // it is killed
		close(p.ended)
	}()
	t.Cleanup(func() {
		_ = input.Close() // Wait has closed it if the server has failed
		<-p.ended
		if t.Failed() {
			log, err := os.ReadFile(filepath.Join(dir, "log"))
			t.Logf("the log of %s ends (%v):\n%s", command, err, log[max(0, len(log)-2000):])
		}
	})
	return p
}

// until waits for a condition, unless the server ends.
func (p *process) until(what string, cond func() bool) {
	p.t.Helper()
	await.Until(p.t, what, func() bool {
		select {
		case <-p.ended:
			p.t.Fatalf("the server ended before %s", what)
		default:
		}
		return cond()
	})
}

func startGarage(t testing.TB, dir string, port int) {
	t.Helper()
	conf := fmt.Sprintf(`metadata_dir = "meta"
data_dir = "data"
db_engine = "sqlite"
replication_factor = 1
compression_level = "none"
rpc_bind_addr = %[1]q
rpc_public_addr = %[1]q
rpc_secret = %[2]q
[s3_api]
api_bind_addr = %[3]q
s3_region = %[4]q
`, freeport.Address(port+1), SecretKey, freeport.Address(port), Region)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "garage.toml"), []byte(conf), 0o600))
	p := serve(t, dir, "garage", "-c", "garage.toml", "server")
	garage := func(line string) *exec.Cmd { return p.command(p.bin, strings.Fields("-c garage.toml "+line)...) }
	p.until("Garage answers", func() bool { return garage("status").Run() == nil })
	node, _, _ := strings.Cut(string(require.Value(garage("node id -q").Output())(t)), "@")
	for _, line := range []string{
		"layout assign -z lab -c 100G " + node, "layout apply --version 1", "key import --yes " + AccessKey + " " + SecretKey,
		"bucket create " + Bucket, "bucket allow --read --write --key " + AccessKey + " " + Bucket,
	} {
		out, err := garage(line).CombinedOutput()
		require.NoError(t, err, "garage %s: %s", line, out)
	}
	p.until("Garage serves S3", func() bool { return answers(port, "GET", "/", "") != 0 })
}

func startSeaweedFS(t testing.TB, dir string, port int) {
	t.Helper()
	users := fmt.Sprintf(`{"identities": [{"name": "lab", "credentials": [{"accessKey": %q, "secretKey": %q}],
		"actions": ["Read", "Write", "List"]}]}`, AccessKey, SecretKey)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "s3.json"), []byte(users), 0o600))
	args := strings.Fields(`server -ip=127.0.0.1 -ip.bind=127.0.0.1 -dir=. -master.telemetry=false -master.peers=none
		-master.volumeSizeLimitMB=1024 -volume.max=100 -volume.minFreeSpace=0 -filer -filer.localSocket=filer.sock
		-s3 -s3.config=s3.json -s3.port.iceberg=0 -s3.localSocket=s3.sock`)
	for i, part := range []string{"s3", "filer", "master", "volume"} {
		args = append(args, "-"+part+".port="+strconv.Itoa(port+2*i), "-"+part+".port.grpc="+strconv.Itoa(port+2*i+1))
		t.Cleanup(func() { _ = os.Remove(fmt.Sprintf("/tmp/seaweedfs-%s-grpc-%d.sock", part, port+2*i+1)) }) // no flag moves it
	}
	p := serve(t, dir, "weed", args...)
	// A bucket is a folder of the filer.
	p.until("SeaweedFS makes the bucket", func() bool { return answers(port+2, "POST", "/buckets/"+Bucket+"/", "") == 201 })
	// Its master warms up for a quarter of a minute, and meanwhile holds every upload but the first.
	for _, file := range []string{"/warm", "/buckets/" + Bucket + "/warm"} {
		p.until("SeaweedFS takes a file", func() bool { return answers(port+2, "PUT", file, "data") == 201 })
		p.until("SeaweedFS deletes a file", func() bool { return answers(port+2, "DELETE", file, "") == 204 })
	}
	p.until("SeaweedFS serves S3", func() bool { return answers(port, "GET", "/"+Bucket, "") == 403 })
}

// answers returns the status of a request without a signature, or 0.
func answers(port int, method, path, body string) int {
	ctx, cancel := await.Context()
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, "http://"+freeport.Address(port)+path, strings.NewReader(body))
	if err != nil {
		return 0
	}
	answer, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return 0
	}
	defer answer.Body.Close()
	return answer.StatusCode
}
