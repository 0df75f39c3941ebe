package remoting_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// FuzzDecode checks that the decoder never panics and that accepted frames survive a round trip.
func FuzzDecode(f *testing.F) {
	for i, g := range goldenFrames(f) {
		if i%40 == 0 && len(g.raw) < 1000 {
			f.Add(g.raw)
		}
	}
	f.Add(frameOf(`{"extFields":{"k":"\ud83d\ude00\ud83d"},"remark":"\u0000"}`, "x"))
	f.Fuzz(func(t *testing.T, frame []byte) {
		wantSameWhenIndented(t, frame[min(8, len(frame)):])
		var cmd, again, third remoting.Command
		if remoting.Decode(frame, &cmd) != nil {
			return
		}
		encoded := remoting.AppendCommand(nil, &cmd)
		if n, err := remoting.FrameLength(encoded); err == nil && n != len(encoded) {
			t.Fatalf("the length word tells %d of %d bytes", n, len(encoded))
		}
		require.NoError(t, remoting.Decode(encoded, &again), "%q", encoded)
		// The first encoding replaces invalid UTF-8; the second changes nothing.
		err := remoting.Decode(remoting.AppendCommand(nil, &again), &third)
		require.True(t, err == nil && text(&third) == text(&again), "%q:\n got %s, %v\nwant %s", encoded, text(&third), err, text(&again))
	})
}

// FuzzDecodeRocketMQ is FuzzDecode for the binary header alone.
func FuzzDecodeRocketMQ(f *testing.F) {
	for i, g := range goldenFrames(f) {
		if i%10 == 0 && g.Serialize == "ROCKETMQ" {
			f.Add(g.raw[8:])
		}
	}
	f.Fuzz(func(t *testing.T, header []byte) {
		n := len(header)
		if n >= 1<<24-8 {
			return
		}
		frame := append([]byte{0, byte((n + 4) >> 16), byte((n + 4) >> 8), byte(n + 4), 1, byte(n >> 16), byte(n >> 8), byte(n)}, header...)
		var cmd, again remoting.Command
		if remoting.Decode(frame, &cmd) != nil {
			return
		}
		err := remoting.Decode(remoting.AppendCommandBinary(nil, &cmd), &again)
		require.True(t, err == nil && text(&again) == withoutEmpty(&cmd), "got %s, %v\nwant %s", text(&again), err, withoutEmpty(&cmd))
	})
}
