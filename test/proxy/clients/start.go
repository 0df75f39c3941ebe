package clients

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/test/peer"
)

// Languages of the official clients.
const (
	Java   = "java"
	Go     = "go"
	Python = "python"
	Node   = "node"
	Rust   = "rust"
)

// Client is one version of an official client.
type Client struct{ Language, Version string }

// All lists the tested clients, the newest of each language first. The lock files in the drivers'
// directories pin the versions of Python, Node and Rust.
var All = []Client{
	{Java, "5.2.2"}, {Java, "5.2.0"}, {Java, "5.1.0"}, {Java, "5.0.8"}, {Go, "5.1.4"}, {Go, "5.1.3"},
	{Python, "5.1.2"}, {Node, "1.0.8"}, {Rust, "5.0.0"},
}

// Newest returns the newest client of a language.
func Newest(language string) Client {
	return All[slices.IndexFunc(All, func(c Client) bool { return c.Language == language })]
}

func (c Client) String() string { return c.Language + "-" + c.Version }

// Supports reports whether the client's library has an operation.
func (c Client) Supports(op string) bool {
	switch op {
	case Batch:
		return c.Language == Rust
	case Push, Invisible:
		return c.Language != Rust
	case LitePush:
		return c.Supports(Suspend) || c.Language == Python || c == Client{Java, "5.2.0"}
	case Suspend:
		return c == Newest(Java) || c == Newest(Go) || c.Language == Node
	case LiteSimple:
		return c == Newest(Java) || c.Language == Python
	case Recall:
		return c.Language != Rust && c != Client{Go, "5.1.3"}
	}
	return true
}

// Tools returns the programs that the client needs besides Go.
func (c Client) Tools() []string {
	return map[string][]string{
		Java: {"java", "javac", "mvn"}, Python: {"python3"}, Node: {"node", "npm"}, Rust: {"cargo"},
	}[c.Language]
}

// Options configures a driver process.
type Options struct {
	Endpoint string
	// CertFile turns TLS on and names the certificate to trust. Java and Go trust any.
	CertFile string
	Home     string // for the client's logs
	OnEvent  func(*Reply)
}

// Start builds the client's driver if necessary and runs it.
func (c Client) Start(ctx context.Context, opts Options) (*Process, error) {
	build := map[string]func(ctx context.Context, home string) (*exec.Cmd, error){
		Java: c.javaDriver, Go: c.goDriver, Python: pythonDriver, Node: nodeDriver, Rust: rustDriver,
	}[c.Language]
	cmd, err := build(ctx, opts.Home)
	if err != nil {
		return nil, fmt.Errorf("clients: build %v: %w", c, err)
	}
	transport := "plain"
	cmd.Env = slices.Concat(os.Environ(), cmd.Env, []string{"HOME=" + opts.Home, "user.home=" + opts.Home})
	if opts.CertFile != "" {
		transport = "tls"
		cmd.Env = append(cmd.Env, "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH="+opts.CertFile, "SSL_CERT_FILE="+opts.CertFile)
	}
	cmd.Args, cmd.Dir = append(cmd.Args, opts.Endpoint, transport, fmt.Sprint(await.Request.Milliseconds())), opts.Home
	return start(cmd, opts.OnEvent)
}

// source returns a path below this package's directory.
func source(path string) string { return filepath.Join(peer.ModuleDir(), "proxy", "clients", path) }

// Classpath compiles the Java programs against this version of the Java client.
func (c Client) Classpath(ctx context.Context) (string, error) {
	project, err := peer.BuildMaven(ctx, source("java"), "-Dclient.version="+c.Version)
	if err != nil {
		return "", err
	}
	return project.Classpath, nil
}

func (c Client) javaDriver(ctx context.Context, home string) (*exec.Cmd, error) {
	classpath, err := c.Classpath(ctx)
	return peer.JavaClient(context.WithoutCancel(ctx), home, classpath, "com.github.wheelmq.proxytest.Driver"), err
}

// goDriver builds with a copy of go.mod that replaces the client: the server requires the newest
// version for its stubs, so version selection would never pick an older one.
func (c Client) goDriver(ctx context.Context, home string) (*exec.Cmd, error) {
	const module = "github.com/apache/rocketmq-clients/golang/v5"
	sums, err := os.ReadFile(source("golang/older.sum"))
	if err != nil {
		return nil, err
	}
	var replace []byte
	tags := "-tags="
	if c != Newest(Go) {
		tags += "older"
		replace = fmt.Appendf(nil, "replace %s => %[1]s v%s\n", module, c.Version)
	}
	for name, extra := range map[string][]byte{"go.mod": replace, "go.sum": sums} {
		content, err := os.ReadFile(filepath.Join(peer.ModuleDir(), name))
		if err != nil {
			return nil, err
		}
		if err := os.WriteFile(filepath.Join(home, name), append(content, extra...), 0o600); err != nil {
			return nil, err
		}
	}
	dir, err := peer.Built(ctx, c.String(), func(dir string) []string {
		return []string{"go", "build", "-C", source("golang"), tags, "-ldflags=-s -w", "-modfile", filepath.Join(home, "go.mod"), "-o", dir}
	})
	cmd := exec.Command(filepath.Join(dir, "golang"))
	if c != Newest(Go) {
		// In 5.1.3 a receive starts a goroutine that cancels the context after the answer. If another thread completes
		// that goroutine first, the receive may drop the answer and report DEADLINE_EXCEEDED.
		cmd.Env = []string{"GOMAXPROCS=1"}
	}
	return cmd, err
}

func rustDriver(ctx context.Context, _ string) (*exec.Cmd, error) {
	dir, err := peer.Built(ctx, "rust", func(string) []string {
		return []string{"cargo", "build", "--locked", "--manifest-path", source("rust/Cargo.toml"), "--target-dir", "target"}
	})
	return exec.Command(filepath.Join(dir, "target", "debug", "driver")), err
}

func pythonDriver(ctx context.Context, _ string) (*exec.Cmd, error) {
	python, err := peer.Python(ctx, source("python/requirements.txt"))
	return exec.Command(python, source("python/driver.py")), err
}

func nodeDriver(ctx context.Context, _ string) (*exec.Cmd, error) {
	dir, err := peer.Prepared(ctx, "node", []string{source("node/package.json"), source("node/package-lock.json")},
		[]string{"npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"})
	cmd := exec.Command("node", source("node/driver.js"))
	cmd.Env = []string{"NODE_PATH=" + filepath.Join(dir, "node_modules")}
	return cmd, err
}
