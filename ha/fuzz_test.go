package ha

import (
	"bytes"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

func FuzzEpochFile(f *testing.F) {
	f.Add(rocketMQEpochs)
	f.Add("1\n0\n7-9\n")
	f.Fuzz(func(t *testing.T, text string) {
		if list, err := parseEpochs(text); err == nil {
			again, err := parseEpochs(string(formatEpochs(list)))
			assert.True(t, err == nil && slices.Equal(again, list), "%v became %v: %v", list, again, err)
		}
	})
}

// Whatever a master sends, the slave's log holds only whole records and opens again as it was.
func FuzzClient(f *testing.F) {
	master := newNode(f, 1).lead(ServerOptions{})
	master.send(1)
	master.send(4)
	for mode := range uint8(4) {
		conn := &replay{}
		w := newWire(conn, time.Hour)
		if w.plain = mode == 0; mode&2 != 0 {
			for _, m := range []any{greeting{}, choice{}, welcome{}} {
				require.NoError(f, w.writeJSON(m))
			}
		}
		if !w.plain {
			require.NoError(f, w.writeHistory(history{1000, []Epoch{{Epoch: 1}}}))
		}
		require.NoError(f, w.writeFrame(frame{confirm: 1000}, master.log()))
		f.Add(mode, conn.out)
	}
	f.Fuzz(func(t *testing.T, mode uint8, stream []byte) {
		n := newNode(t, 2)
		if _, err := n.hear(Master{Epoch: int32(mode & 1), Native: mode&2 != 0}, stream); errors.Is(err, store.ErrReopen) {
			return
		}
		before := n.log()
		n.reopen()
		assert.True(t, bytes.HasPrefix(before, n.log()), "the log has changed")
		require.NoError(t, n.store.Scan(0, func(*message.View) error { return nil }))
	})
}

// Whatever a slave sends, a transfer starts inside the log.
func FuzzServer(f *testing.F) {
	masters := map[bool]*node{
		false: newNode(f, 1).lead(ServerOptions{}).fill(3),
		true:  newNode(f, 1).lead(new(arbiter).elect(1, Settings{})).fill(3),
	}
	slaveSaid, _ := recording(f, "autoswitch")
	f.Add(true, slices.Concat(slaveSaid...))
	preface := strings.Repeat("\xff", 8) + strings.Repeat("WMQH\x00\x00\x00\x02{}", 2)
	f.Add(false, slices.Concat([]byte(preface), slaveSaid[0], slaveSaid[1]))
	f.Fuzz(func(t *testing.T, controlled bool, stream []byte) {
		n, sl := masters[controlled], new(slave)
		_, err := n.server.open(newWire(&replay{in: net.Buffers{stream}}, time.Hour), sl)
		if from := sl.sent.Load(); err == nil && (from < 0 || from > n.store.LogEnd()) {
			t.Errorf("the transfer starts at %d", from)
		}
	})
}
