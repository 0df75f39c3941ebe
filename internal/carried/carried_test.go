package carried_test

import (
	"bytes"
	"net/netip"
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/carried"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/message"
)

func sample() (file []byte, records [][]byte) {
	var w carried.Builder
	host := netip.MustParseAddrPort("127.0.0.1:1")
	for i, topic := range []string{"a", "b", "a"} {
		rec := message.Record{
			Topic: topic, Body: []byte("body"), CommitLogOffset: int64(1000 * i), BornHost: host, StoreHost: host,
			Properties: message.PropertyAppend(nil, message.PropertyKeys, "k k"),
		}
		b := make([]byte, message.EncodedLen(&rec))
		message.Encode(b, &rec)
		w.Add(topic, rec.CommitLogOffset, b)
		records = append(records, b)
	}
	return w.Bytes(), records
}

func TestFile_FindsByOffsetAndKey(t *testing.T) {
	b, records := sample()
	l, err := carried.Parse(b)
	require.NoError(t, err)
	for i, record := range records {
		if e, ok := l.Find(b, int64(1000*i)); !ok || !bytes.Equal(b[e.From:e.To], record) {
			t.Errorf("record %d: %+v, %v", i, e, ok)
		}
	}
	assert.Equal(t, l.Topics(b)[0], carried.Topic{Name: "a", Bytes: int64(2 * len(records[0])), Last: 2000})
	for v := range carried.Salvage(carried.Name{From: 1, To: 2000}, b) {
		assert.Equal(t, v.CommitLogOffset, 1000, "a salvaged record lies in the file's range")
	}
	_, ok := l.Find(b, 1001)
	assert.False(t, ok, "found a record inside another")
	assert.EqualSlices(t, slices.Collect(l.WithKey(b, "a", "k")), []int64{2000, 0}, "the key finds")
	for at := range l.RecordsAt {
		damaged := slices.Clone(b)
		damaged[at] ^= 0x10
		_, err := carried.Parse(damaged)
		assert.Error(t, err, "damage at byte %d goes unnoticed", at)
	}
}

func TestCurrent_PrefersTheReplacement(t *testing.T) {
	merged, later := carried.Name{From: 0, To: 20, Generation: 2}, carried.Name{From: 20, To: 30}
	current, replaced := carried.Current([]carried.Name{{To: 10}, later, {From: 10, To: 20}, {To: 20, Generation: 1}, merged})
	assert.EqualSlices(t, current, []carried.Name{merged, later})
	assert.Len(t, replaced, 3)
}

// FuzzFile reads any bytes, also with the layout that a file had before it was damaged.
func FuzzFile(f *testing.F) {
	intact, _ := sample()
	f.Add(intact)
	f.Fuzz(func(t *testing.T, b []byte) {
		for range carried.Salvage(carried.Name{To: 1 << 20}, b) {
		}
		l, err := carried.Parse(b)
		if err != nil {
			l, _ = carried.Parse(intact)
			b = append(slices.Clone(b), intact...)[:len(intact)]
		}
		l.Topics(b)
		for offset := range l.WithKey(b, "a", "k") {
			l.Find(b, offset)
		}
		for i := range l.Records {
			if e := l.Entry(b, i); e.From < l.RecordsAt || e.From > e.To || e.To > int64(len(b)) {
				t.Fatalf("entry %d is %+v in %d bytes", i, e, len(b))
			}
		}
	})
}
