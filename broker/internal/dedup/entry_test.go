package dedup

import (
	"bytes"
	"encoding/hex"
	"net/netip"
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/message"
)

func FuzzEntry(f *testing.F) {
	for host, id := range map[string]string{"10.0.0.1:10911": "7F0A", "10.0.0.1:1": "7f0a", "10.0.0.1:2": "7F0", "[2001:db8::1]:1": "id"} {
		e := entry{kind: kindMessage, takenMs: 1 << 40, Answer: Answer{Host: netip.MustParseAddrPort(host), Group: []byte("g"), UniqKey: []byte(id)}}
		var got entry
		if err := got.parse(e.append(nil)); err != nil || got.Host != e.Host || string(got.UniqKey) != id || got.kind != e.kind {
			f.Fatalf("got %+v, %v", got, err)
		}
		f.Add(e.append(nil))
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		var e, again entry
		if e.parse(value) != nil {
			return
		}
		if err := again.parse(e.append(nil)); err != nil || !bytes.Equal(again.append(nil), e.append(nil)) {
			t.Fatalf("%+v reads back as %+v, %v", e, again, err)
		}
	})
}

// Stores and other groups hold digests.
func TestDigests_NeverChange(t *testing.T) {
	r := &Request{topic: &topicState{name: "T"}}
	retry := &Message{Record: &message.Record{Body: []byte("b")}, Sent: []byte("TAGS\x01A\x02"), RetryID: []byte("id")}
	for want, got := range map[string]digest{"1fcf2e35ec0ed5c063190cc5c14cbd2f": r.digestOfKey(&Message{Record: new(message.Record), Key: []byte("k")}), "962b390cb2b98d59ad5c1c843c359570": r.digestOfRetry(retry, 1)} {
		assert.True(t, hex.EncodeToString(got[:]) == want, "got %x, want %s", got, want)
	}
}
