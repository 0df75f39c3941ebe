package message_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/message"
)

// A mark reads back from its own record, and from no copy.
func FuzzDedupMark(f *testing.F) {
	f.Add("T", []byte("a\x01b\x02"), int64(1_900_000_000_000), uint32(7))
	f.Add("T", []byte("open\x01end"), int64(-1), uint32(0))
	f.Fuzz(func(t *testing.T, topic string, props []byte, takenMs int64, homes uint32) {
		var got message.DedupMark
		got.Read([]byte(topic), props)
		want := message.DedupMark{Digest: [16]byte{1, 15: 2}, TakenMs: takenMs, WindowMs: 604_800_000, Homes: homes}
		rec := message.Record{Topic: topic, Properties: props, RecallClock: message.RecallWallClock}
		want.Apply(&rec)
		if !got.Read([]byte(topic), rec.Properties) || got.Digest != want.Digest || got.TakenMs != takenMs ||
			got.WindowMs != want.WindowMs || got.Homes != homes || got.RecallClock != rec.RecallClock {
			t.Fatalf("got %+v from %q", got, rec.Properties)
		}
		assert.False(t, got.Read([]byte(topic+"x"), rec.Properties), "the mark counts on a copy")
		assert.False(t, got.Read([]byte(topic), append([]byte("x\x01y\x02"), rec.Properties...)), "the mark counts on a copy")
	})
}
