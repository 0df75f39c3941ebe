package peers

import (
	"net"
	"testing"

	"github.com/wheelmq/wheelmq/internal/base/conns"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestNote_PrefersAMasterThatHasNotJustFailed(t *testing.T) {
	c, d := rig.Check(t), NewDirectory(Options{Self: "a"})
	answers := []*remoting.TopicRouteData{{BrokerDatas: []remoting.BrokerData{
		{BrokerName: "a"},
		{BrokerName: "b", BrokerAddrs: map[int64]string{0: "old", 1: "slave"}},
		{BrokerName: "b", BrokerAddrs: map[int64]string{0: "new"}},
	}}}
	for _, want := range []string{"[old new slave]", "[new old slave]", "[old new slave]"} {
		d.note(answers)
		c.Is(d.addressesOf("b").list, want)
	}
	d.tried("b", "new", true)
	d.tried("b", "slave", true)
	d.note(answers)
	c.Is(d.addressesOf("b"), "{[slave new old] true}")
	c.Is(d.Seen(), "map[b:true]")
}

// Brokers of different versions must agree.
func TestChoose_NeverChanges(t *testing.T) {
	homes := ""
	for _, key := range "0123456789" {
		homes += Choose([]string{"a", "b", "c"}, "T", string(key))
	}
	require.Equal(t, homes, "bbacccbaac")
}

func TestListed_DoesWithoutAMuteNameServerForAWhile(t *testing.T) {
	mute := rig.Made(net.Listen("tcp", "127.0.0.1:0"))
	defer mute.Close()
	addr := mute.Addr().String()
	c, d := rig.Check(t), NewDirectory(Options{NameServers: func() []string { return []string{addr} }})
	defer d.Close()
	d.tried("b", "up", true)
	d.tried("c", "down", false)
	d.Listed(rig.Ended(), "T", 0)
	c.Is(d.muteUntil[addr], 0) // the caller has given up
	await.Until(t, "a look-up that times out", func() bool {
		d.Listed(t.Context(), "T", 0)
		return d.muteUntil[addr] > 0
	})
	c.Is(d.Listed(t.Context(), "T", muteMs-1), "[b]")
	c.Is(d.muteUntil[addr], muteMs)
	c.Is(d.pool.AtTimeout, conns.RedialIfMute)
	d.NameServers = func() []string { return nil }
	c.Is(d.Listed(t.Context(), "T", 0), "[]")
}
