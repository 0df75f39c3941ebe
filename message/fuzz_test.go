package message_test

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
)

// FuzzParse checks that accepted records survive a round trip.
func FuzzParse(f *testing.F) {
	for i, b := range goldenRecords(f) {
		if i%20 == 0 {
			f.Add(b)
		}
	}
	r := record()
	f.Add(encode(r))
	r.StoreHost = addr("[::1]:1")
	f.Add(encode(r))
	f.Fuzz(func(t *testing.T, b []byte) {
		parsed, err := message.Parse(b)
		var outline message.Outline
		if ok := outline.Parse(b); ok != (err == nil) || ok && !reflect.DeepEqual(outline, message.Outline{
			Size: parsed.Size, SysFlag: parsed.SysFlag, CommitLogOffset: parsed.CommitLogOffset,
			StoreTimestamp: parsed.StoreTimestamp, Topic: parsed.Topic, Properties: parsed.Properties,
		}) {
			t.Fatalf("%v: the outline is %+v, %v, want that of %+v", err, outline, ok, parsed)
		}
		v, err := message.ParseVerify(b)
		if err != nil {
			return
		}
		out := encode(recordOf(&v))
		w, err := message.ParseVerify(out)
		if err != nil || !bytes.Equal(w.Body, v.Body) || !bytes.Equal(w.Properties, v.Properties) || !bytes.Equal(w.Topic, v.Topic) ||
			w.StoreTimestamp != v.StoreTimestamp || w.BornHost.Port() != v.BornHost.Port() {
			t.Fatalf("%v: got %+v, want %+v", err, w, v)
		}
	})
}

// FuzzNextInBatch: a batch body is cut into items or refused.
func FuzzNextInBatch(f *testing.F) {
	f.Add(append(batchItem(1, "one", "K\x01v\x02"), batchItem(2, "", "")...))
	f.Fuzz(func(t *testing.T, body []byte) {
		for len(body) > 0 {
			item, rest, err := message.NextInBatch(body)
			if err != nil {
				return
			}
			require.Equal(t, len(body)-len(rest), 22+len(item.Body)+len(item.Properties), "cut this many bytes off for %+v", item)
			body = rest
		}
	})
}

func BenchmarkEncode(b *testing.B) {
	r := record()
	r.Body = make([]byte, 1024)
	dst := make([]byte, message.EncodedLen(&r))
	b.ReportAllocs()
	for b.Loop() {
		message.Encode(dst, &r)
	}
}
