// Package wheelmqcontainer is the Testcontainers module for WheelMQ. It does not link the server; package wheelmqtest
// runs one inside the test process, without Docker.
package wheelmqcontainer

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/wait"
)

const (
	port       = "9876/tcp"
	configFile = "/testcontainers.conf"
	tokenEnv   = "WHEELMQ_TEST_TOKEN"
	readyLine  = "boot success"
)

// Container is a running server with its store in memory and the test API on.
type Container struct {
	testcontainers.Container
	addr, token string
	boots       int // in the log before the current start
}

// WithVirtualClock stops the message clock; [Container.Advance] moves it.
func WithVirtualClock() testcontainers.CustomizeRequestOption {
	return testcontainers.WithCmdArgs("--virtual-clock")
}

// WithProfile makes the server reject what a RocketMQ version rejects. The only version is "5.5.0". The default is $WHEELMQ_PROFILE.
func WithProfile(version string) testcontainers.CustomizeRequestOption {
	return WithSetting("profile", version)
}

// WithSetting sets a key of broker.conf.
func WithSetting(key, value string) testcontainers.CustomizeRequestOption {
	return testcontainers.WithCmdArgs("--set", key+"="+value)
}

// Run starts a container from a WheelMQ image and waits until it is ready. The caller must terminate a non-nil
// container even if Run returns an error.
func Run(ctx context.Context, image string, options ...testcontainers.ContainerCustomizer) (*Container, error) {
	c := new(Container)
	defaults := []testcontainers.ContainerCustomizer{
		testcontainers.WithCmd("serve", "--memory", "--test-api", "--config", configFile, "--await-config=2m"),
		testcontainers.WithEnv(map[string]string{
			tokenEnv: rand.Text(), "WHEELMQ_COMPAT": os.Getenv("WHEELMQ_COMPAT"), "WHEELMQ_PROFILE": os.Getenv("WHEELMQ_PROFILE"),
		}),
		testcontainers.WithExposedPorts(port),
		testcontainers.WithAdditionalLifecycleHooks(testcontainers.ContainerLifecycleHooks{
			PreStarts:  []testcontainers.ContainerHook{c.forgetLastStart},
			PostStarts: []testcontainers.ContainerHook{c.advertise, c.readToken},
		}),
		testcontainers.WithWaitStrategy(wait.ForNop(func(ctx context.Context, target wait.StrategyTarget) error {
			return wait.ForLog(readyLine).WithOccurrence(c.boots+1).WaitUntilReady(ctx, target)
		})),
	}
	started, err := testcontainers.Run(ctx, image, append(defaults, options...)...)
	if err != nil {
		err = fmt.Errorf("run wheelmq: %w", err)
	}
	if started == nil {
		return nil, err
	}
	c.Container = started
	return c, err
}

// forgetLastStart makes a stopped container wait for its new mapped port.
func (c *Container) forgetLastStart(ctx context.Context, stopped testcontainers.Container) error {
	if state, err := stopped.State(ctx); err != nil || state.Running || state.Status == "created" {
		return err
	}
	logs, err := stopped.Logs(ctx)
	if err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	defer logs.Close()
	text, err := io.ReadAll(logs)
	if err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	c.boots = strings.Count(string(text), readyLine)
	return stopped.CopyToContainer(ctx, nil, configFile, 0o644)
}

// readToken takes the token from the container, because a reused one has that of an earlier run.
func (c *Container) readToken(ctx context.Context, started testcontainers.Container) error {
	info, err := started.Inspect(ctx)
	if err != nil {
		return fmt.Errorf("read the token: %w", err)
	}
	for _, variable := range info.Config.Env {
		if token, ok := strings.CutPrefix(variable, tokenEnv+"="); ok {
			c.token = token
		}
	}
	return nil
}

// advertise passes the mapped port to the waiting server, which puts it into routes. Images before 0.6.0 know only advertise.
func (c *Container) advertise(ctx context.Context, started testcontainers.Container) error {
	if err := wait.ForMappedPort(port).WaitUntilReady(ctx, started); err != nil {
		return err
	}
	addr, err := started.PortEndpoint(ctx, port, "")
	if err != nil {
		return err
	}
	if mapped, ok := strings.CutPrefix(addr, "localhost:"); ok {
		addr = "127.0.0.1:" + mapped // some versions of the Go client reject host names
	}
	c.addr = addr
	settings := "advertise=" + addr + "\npublishedAddress=" + addr + "\n"
	earlier, err := readConfig(ctx, started)
	if err != nil {
		return fmt.Errorf("read the container's settings: %w", err)
	}
	if earlier != "" && earlier != settings {
		return fmt.Errorf("the reused container was restarted and advertises its former port; run docker stop %.12s", started.GetContainerID())
	}
	return started.CopyToContainer(ctx, []byte(settings), configFile, 0o644)
}

// readConfig returns the settings that the server has started with, or "" if it still waits for them.
func readConfig(ctx context.Context, c testcontainers.Container) (string, error) {
	file, err := c.CopyFileFromContainer(ctx, configFile)
	if err != nil {
		return "", nil // a new container has no file, and any other failure also fails the copy to it
	}
	defer file.Close()
	text, err := io.ReadAll(file)
	return string(text), err
}

// Addr returns the host:port that serves as name server address, gRPC endpoint and HTTP address on the host. It changes when
// a stopped container starts again. Other containers use a network alias with the port 9876.
func (c *Container) Addr() string { return c.addr }

// Token returns the bearer token of the HTTP API below /test/.
func (c *Container) Token() string { return c.token }

// Advance moves the virtual clock. It returns when every message that became due is in its topic.
func (c *Container) Advance(ctx context.Context, d time.Duration) error {
	target := "http://" + c.addr + "/test/clock/advance?duration=" + url.QueryEscape(d.String())
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, target, nil)
	if err != nil {
		return fmt.Errorf("advance the clock: %w", err)
	}
	request.Header.Set("Authorization", "Bearer "+c.token)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return fmt.Errorf("advance the clock: %w", err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		reason, _ := io.ReadAll(response.Body) // the status is the error; the body only explains it
		return fmt.Errorf("advance the clock: %s: %s", response.Status, reason)
	}
	return nil
}
