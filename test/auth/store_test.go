package auth

import (
	"fmt"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

// WheelMQ and the target take turns on one store. Each must find the users as the other left them.
func TestUsersMoveWithTheStore(t *testing.T) {
	parallel(t)
	home, left := peer.HomeDir(t), ""
	var grants []string
	for i := range 600 { // more than two blocks of a RocksDB log
		grants = append(grants, fmt.Sprintf("Topic:orders-%d*=Pub,Sub", i))
	}
	for turn, kind := range []string{peer.Ours, peer.TargetKind(), peer.Ours, peer.TargetKind(), peer.Ours} {
		s := manage(t, peer.StartIn(t, kind, home, protected(nil)))
		state := func() string { return s.must(3005, "", "") + s.must(3010, "", "") }
		found := state()
		require.False(t, turn > 0 && found != left, "turn %d, %s found\n%.1000s\nwant\n%.1000s", turn, kind, found, left)
		s.addUser(fmt.Sprint("kept-é-", turn), grants...)
		s.addUser(fmt.Sprint("brief-", turn), "*=All")
		s.must(3003, fmt.Sprint("brief-", turn-1), "")
		s.must(3002, "kept-é-0", fmt.Sprintf(`{"password":"changed-%d","userStatus":"disable"}`, turn))
		if left = state(); turn == 3 {
			s.Kill()
		} else {
			s.Stop()
		}
	}
}
