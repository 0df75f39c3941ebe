package store_test

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/store"
)

// BenchmarkPutLight puts into one light queue, and into a new one each time.
func BenchmarkPutLight(b *testing.B) {
	for name, step := range map[string]uint32{"same": 0, "new": 0x9E3779B1} {
		b.Run(name, func(b *testing.B) {
			opts := options(b.TempDir())
			opts.CommitLogFileSize, opts.ConsumeQueueFileSize, opts.MessageIndexDisabled = 0, 0, true
			opts.OnArrival = func(store.Arrival) {}
			s := mustOpen(b, opts)
			defer mustClose(b, s)
			rec := lightRecord("P", strings.Repeat("x", 100), "%LMQ%$P$conversation-00000000")
			digits := rec.Properties[bytes.Index(rec.Properties, []byte("00000000")):]
			var counter [4]byte
			b.ReportAllocs()
			for n := uint32(0); b.Loop(); n += step {
				binary.BigEndian.PutUint32(counter[:], n)
				hex.Encode(digits, counter[:])
				if res, _ := s.Put(rec, nil); !res.OK() {
					b.Fatalf("%+v", res)
				}
			}
		})
	}
}
