package auth

import (
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// mqadmin.txt is a session with two brokers of RocketMQ 5.5.0. "$" starts a command with its credentials, the
// output follows, and "!" starts what stderr must contain.
func TestMQAdminPrintsWhatWasRecorded(t *testing.T) {
	suite.Nightly(t)
	parallel(t)
	peer.RequireJava(t)
	a := manage(t, peer.StartTarget(t, protected(nil)))
	b := peer.StartTarget(t, protected(map[string]string{"brokerName": "broker-b", "namesrvAddr": a.NameServerAddr}))
	wire.Dial(t, a.NameServerAddr).AwaitRoute(t, "broker-b")
	admin := require.Value(peer.StartAdmin(t.Context()))(t)
	defer admin.Close()
	session := strings.NewReplacer("127.0.0.1:9876", a.NameServerAddr, "127.0.0.1:10911", a.BrokerAddr,
		"127.0.0.1:10921", b.BrokerAddr).Replace(fixture.Text(t, "testdata/mqadmin.txt"))
	for _, step := range strings.Split(session, "$ ")[1:] {
		command, output, _ := strings.Cut(step, "\n")
		want, failure, _ := strings.Cut(output, "! ")
		args := strings.Fields(command)
		user, password, _ := strings.Cut(args[0], ":")
		require.NoError(t, admin.SignAs(user, password))
		got, stderr, _, err := admin.Run(args[1:]...)
		require.NoError(t, err)
		same := got == want
		// With -c, mqadmin visits the brokers in the hash order of their addresses, and listUser only the first.
		if slices.Contains(args, "-c") {
			same = slices.Equal(slices.Sorted(strings.Lines(got)), slices.Sorted(strings.Lines(want))) ||
				args[1] == "listUser" && strings.Contains(got, b.BrokerAddr) && strings.Contains(got, "gpass3")
		}
		if !same || !strings.Contains(stderr, strings.TrimSpace(failure)) || failure == "" && strings.Contains(stderr, "Exception") {
			t.Errorf("%s:\n%s%s\nwant:\n%s", command, got, stderr, output)
		}
	}
}
