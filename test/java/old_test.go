package java_test

import (
	"os/exec"
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

func TestClient430_CreatesTopics(t *testing.T) {
	t.Parallel()
	peer.RequireJava(t)
	if peer.TargetKind() != peer.Ours {
		t.Skip("RocketMQ has no route for AUTO_CREATE_TOPIC_KEY")
	}
	project, err := peer.BuildMaven(t.Context(), "old")
	if err != nil {
		t.Fatal(err)
	}
	target := peer.StartTarget(t, nil)
	args := slices.Concat(clientJVM, []string{
		"--add-opens=java.base/java.nio=ALL-UNNAMED", // for its Netty 4.0
		"-Duser.home=" + t.TempDir(), "-cp", project.Classpath, "CreateTopics", target.NameServerAddr,
	})
	if output, err := exec.CommandContext(t.Context(), "java", args...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, tail(string(output)))
	}
	for _, topic := range []string{"sent", "created"} {
		if _, answer := wire.Dial(t, target.NameServerAddr).Route(t, topic); answer.Code != wire.Success {
			t.Errorf("%s has no route: %v", topic, answer)
		}
	}
}
