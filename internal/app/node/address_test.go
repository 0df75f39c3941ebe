package node

import (
	"net/netip"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
)

func TestAdvertise(t *testing.T) {
	t.Parallel()
	a := require.Value(parseAdvertise("172.17.0.0/16=broker:10911;172.17.3.4=later:1; 127.0.0.1=localhost:20911;mq.example.org:31011"))(t)
	for client, want := range map[string]string{
		"172.17.3.4": "broker:10911", "::ffff:172.17.3.4": "broker:10911", "127.0.0.1": "localhost:20911", "192.0.2.7": "mq.example.org:31011", "2001:db8::1": "mq.example.org:31011",
	} {
		got := a.to(netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr(client))
		assert.Equal(t, got, want, "a client at %s is told", client)
	}
	got := a.to(netip.MustParseAddr("172.17.0.2"), netip.MustParseAddr("192.0.2.7"))
	assert.Equal(t, got, "broker:10911", "a client that reached 172.17.0.2 is told")
	a = require.Value(parseAdvertise(""))(t)
	assert.Equal(t, a.to(netip.IPv6Loopback(), netip.IPv6Loopback()), "", "nothing")
	for _, bad := range []string{"host", "host:0", "host:70000", ":10911", "net=host:1", "10.0.0.0/99=host:1", "10.0.0.1=host"} {
		assert.ErrorContains(t, rig.Err(parseAdvertise(bad)), "advertise=", bad)
	}
}
