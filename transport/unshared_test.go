package transport

import (
	"net"
	"net/netip"
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
)

func TestUnshared_NeitherForwardsNorReceives(t *testing.T) {
	t.Parallel()
	all := &protocols{new(Acceptor), new(Acceptor), new(Acceptor)}
	all.share()
	further := all.http.Unshared()
	defer further.Receive(func(_, _ net.Conn) {})()
	assert.True(t, all.http.receiver.Load() == nil, "the further port gets the HTTP connections of the shared ones")
	frame := []byte{0, 0, 0, 99, 0, 0, 0, 95, '{', '"', 'c', 'o', 'd', 'e', '"', ':'}
	for a, want := range map[*Acceptor]bool{all.http: true, further: false} {
		if got, err := a.Inspect(netip.MustParseAddrPort("127.0.0.1:1"), frame); err != nil || got.Foreign != want {
			t.Errorf("got %+v, %v; want it to be forwarded: %v", got, err, want)
		}
	}
}
