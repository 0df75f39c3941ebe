package node

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
)

func configOf(settings string) *Config {
	c := &Config{Config: config.Default(), Log: testlog.Quiet(), Test: &TestConfig{Memory: true, VirtualClock: true}}
	for setting := range strings.FieldsSeq(settings) {
		rig.Made(c.Set(setting))
	}
	return c
}

func TestValidate_NamesWhatCannotWork(t *testing.T) {
	const controller, elected = "enableControllerInNamesrv=true controllerStorePath=c ", "enableControllerMode=true controllerAddr=a:1 "
	const slave = "brokerRole=SLAVE brokerId=1 "
	for _, c := range []struct{ settings, want string }{
		{"remotingListenPort=10911", "listenPort and remotingListenPort are both 10911"},
		{"grpcPort=9876", "namesrvListenPort and grpcPort"},
		{"httpPort=10912", rig.OK},
		{"httpPort=10912 inSyncReplicas=2", "httpPort and haListenPort"},
		{slave + "haListenPort=9876", "namesrvListenPort and haListenPort"},
		{elected + "httpPort=10912", "httpPort and haListenPort"},
		{slave, "cannot have a virtual one"},
		{elected, "cannot have a virtual one"},
		{controller, rig.OK},
		{controller + "httpPort=7000 controllerDLegerPeers=n0-a:7000 controllerDLegerSelfId=n0", "httpPort and the controller's port"},
		{controller + "controllerDLegerPeers=x", "controllerDLegerPeers"},
		{controller + "controllerDLedgerPeers=n0-a:1", "RocketMQ spells the key"},
		{controller + "controllerAddr=a:1;b:1", "controllerAddr lists several"},
		{"enableControllerInNamesrv=true", "set controllerStorePath"},
		{"haTrustedPeers=x/99", "haTrustedPeers"},
		{"grpcAdvertise=x useDelayLevel=true", "grpcAdvertise="},
		{"advertise=x grpcPort=0", "advertise="},
	} {
		assert.Contains(t, fmt.Sprint(configOf(c.settings).Validate()), c.want, c.settings)
	}
}

func TestAddresses_FollowTheirKeys(t *testing.T) {
	for settings, want := range map[string]string{"advertise=a:1": "a:0", "advertise=a:1 grpcAdvertise=b:2": "b:2"} {
		host, port := rig.Made(configOf(settings).grpcAdvertise())(netip.Addr{}, netip.Addr{})
		assert.Equal(t, hostPort(host, int(port)), want, settings)
	}
	assert.Equal(t, configOf("remotingListenPort=80 remotingAccessAddr=[::1]").remotingAddress(nil), "[::1]:80")
	assert.Equal(t, configOf("brokerIP2=b haListenPort=7").haEndpoint().Beside("a:1"), "b:7")
}
