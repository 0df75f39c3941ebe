package wheelmqcontainer_test

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/network"

	"github.com/wheelmq/wheelmq/wheelmqcontainer"
)

// image and application are set by make test-docker, which also puts wheelmq on the PATH. The application sends and receives
// through the name server in its first argument. A second one is the broker address that it must be given.
var image, application = os.Getenv("WHEELMQ_IMAGE"), os.Getenv("WHEELMQ_TEST_CLIENT")

func needDocker(t *testing.T) {
	if image == "" {
		t.Skip("needs Docker: make test-docker")
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func start(t *testing.T, options ...testcontainers.ContainerCustomizer) *wheelmqcontainer.Container {
	t.Helper()
	needDocker(t)
	mq, err := wheelmqcontainer.Run(t.Context(), image, options...)
	testcontainers.CleanupContainer(t, mq)
	check(t, err)
	return mq
}

func run(t *testing.T, command ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), command[0], command[1:]...).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", command, err, out)
	}
	return string(out)
}

func TestClients_OnTheHostAndInContainers(t *testing.T) {
	needDocker(t)
	shared, err := network.New(t.Context())
	check(t, err)
	testcontainers.CleanupNetwork(t, shared)
	mq := start(t, network.WithNetwork([]string{"mq"}, shared))
	run(t, application, mq.Addr(), mq.Addr())
	for place, addr := range map[string]string{shared.Name: "mq:9876", "container:" + mq.GetContainerID(): "127.0.0.1:9876"} {
		run(t, "docker", "run", "--rm", "--network", place, "-v", application+":/client", "--entrypoint", "/client", image, addr)
	}
}

func TestStart_AfterAStop_AdvertisesTheNewPort(t *testing.T) {
	mq := start(t, wheelmqcontainer.WithVirtualClock())
	for range 3 {
		check(t, mq.Stop(t.Context(), nil))
		check(t, mq.Start(t.Context()))
		check(t, mq.Advance(t.Context(), time.Hour))
		run(t, application, mq.Addr(), mq.Addr())
	}
}

func TestReuse_TakesTheTokenOfTheContainer(t *testing.T) {
	options := []testcontainers.ContainerCustomizer{wheelmqcontainer.WithVirtualClock(), testcontainers.WithReuseByName("reused")}
	first := start(t, options...)
	check(t, start(t, options...).Advance(t.Context(), time.Hour))
	check(t, first.Stop(t.Context(), nil))
	restarted := start(t, options...)
	check(t, restarted.Advance(t.Context(), time.Hour))
	run(t, application, restarted.Addr(), restarted.Addr())

	run(t, "docker", "restart", restarted.GetContainerID())
	_, err := wheelmqcontainer.Run(t.Context(), image, options...)
	if err == nil || !strings.Contains(err.Error(), "run docker stop") {
		t.Fatalf("after docker restart: %v", err)
	}
	run(t, "docker", "stop", restarted.GetContainerID())
	again := start(t, options...)
	run(t, application, again.Addr(), again.Addr())
}

func TestDelayedMessage_ThroughTheMappedPort(t *testing.T) {
	mq := start(t, wheelmqcontainer.WithVirtualClock(), wheelmqcontainer.WithSetting("messageDelayLevel", "2h"))
	client := func(args ...string) string {
		return run(t, slices.Concat([]string{"wheelmq"}, args, []string{"-n", mq.Addr()})...)
	}
	client("send", "orders", "unpaid", "--level=1")
	for _, due := range []bool{false, true} {
		if err := mq.Advance(t.Context(), time.Hour); err != nil {
			t.Fatal(err)
		}
		if got := client("tail", "orders"); strings.Contains(got, "unpaid") != due {
			t.Errorf("due is %t, but the topic holds %q", due, got)
		}
	}
	if got := client("config", "print", "--running", "advertise"); !strings.Contains(got, mq.Addr()) {
		t.Errorf("got %q, want the mapped address %s", got, mq.Addr())
	}
	if err := mq.Advance(t.Context(), -time.Hour); err == nil {
		t.Error("the clock went backwards")
	}
}
