package message_test

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"net/netip"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
)

func addr(s string) netip.AddrPort { return netip.MustParseAddrPort(s) }

func record() message.Record {
	return message.Record{
		Topic: "Orders", QueueID: 3, Flag: -7, SysFlag: message.SysFlagCompressed, BornTimestamp: 1_796_000_000_000,
		BornHost: addr("10.1.2.3:4567"), StoreHost: addr("127.0.0.1:10911"), ReconsumeTimes: 2, PreparedTransactionOffset: 99,
		Body: []byte("body"), Properties: []byte("TAGS\x01A\x02"), QueueOffset: 5, CommitLogOffset: 4096, StoreTimestamp: 1_796_000_000_001,
	}
}

func encode(r message.Record) []byte {
	b := make([]byte, message.EncodedLen(&r))
	message.Encode(b, &r)
	return b
}

func recordOf(v *message.View) message.Record {
	return message.Record{
		Topic: string(v.Topic), QueueID: v.QueueID, Flag: v.Flag, SysFlag: v.SysFlag, BornTimestamp: v.BornTimestamp,
		BornHost: v.BornHost, StoreHost: v.StoreHost, ReconsumeTimes: v.ReconsumeTimes,
		PreparedTransactionOffset: v.PreparedTransactionOffset, Body: v.Body, Properties: v.Properties,
		QueueOffset: v.QueueOffset, CommitLogOffset: v.CommitLogOffset, StoreTimestamp: v.StoreTimestamp,
	}
}

func TestEncodeParse(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(r *message.Record){
		"plain": func(*message.Record) {},
		"empty": func(r *message.Record) {
			*r = message.Record{BornHost: addr("0.0.0.0:0"), StoreHost: addr("0.0.0.0:0")}
		},
		"topic of 127":  func(r *message.Record) { r.Topic = strings.Repeat("t", 127) },
		"topic of 128":  func(r *message.Record) { r.Topic = strings.Repeat("t", 128) },
		"topic of 300":  func(r *message.Record) { r.Topic = strings.Repeat("t", 300) },
		"born host v6":  func(r *message.Record) { r.BornHost = addr("[2001:db8::1]:65535") },
		"store host v6": func(r *message.Record) { r.StoreHost = addr("[::1]:1") },
		"both hosts v6": func(r *message.Record) { r.BornHost, r.StoreHost = addr("[::2]:1"), addr("[::1]:2") },
		"large": func(r *message.Record) {
			r.Body, r.Properties = bytes.Repeat([]byte("x"), 1<<20), bytes.Repeat([]byte("p"), 32767)
		},
		"no properties":     func(r *message.Record) { r.Properties = nil },
		"negative numbers":  func(r *message.Record) { r.QueueID, r.PreparedTransactionOffset = -1, -1 },
		"stale family bits": func(r *message.Record) { r.SysFlag |= message.SysFlagBornHostV6 | message.SysFlagStoreHostV6 },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := record()
			change(&r)
			size := message.EncodedLen(&r)
			b := make([]byte, size+3)
			n := message.Encode(b, &r)
			require.Equal(t, n, size, "Encode")
			v := require.Value(message.ParseVerify(b))(t)
			wantView(t, &v, &r, size)
		})
	}
}

func wantView(t *testing.T, v *message.View, r *message.Record, size int) {
	t.Helper()
	const family = message.SysFlagBornHostV6 | message.SysFlagStoreHostV6
	require.Equal(t, int(v.Size), size)
	require.Equal(t, v.SysFlag&message.SysFlagBornHostV6 != 0, r.BornHost.Addr().Is6(), "the born host's family")
	require.Equal(t, v.SysFlag&message.SysFlagStoreHostV6 != 0, r.StoreHost.Addr().Is6(), "the store host's family")
	got := recordOf(v)
	got.SysFlag = got.SysFlag&^family | r.SysFlag&family
	got.Body, got.Properties = append([]byte(nil), v.Body...), append([]byte(nil), v.Properties...) // empty ones become nil
	require.DeepEqual(t, got, *r)
}

// An IPv4 address in IPv6 form is an IPv4 address.
func TestEncode_MappedAddress(t *testing.T) {
	t.Parallel()
	r := record()
	r.BornHost = addr("[::ffff:10.0.0.1]:7")
	b := encode(r)
	v, err := message.Parse(b)
	require.True(t, err == nil && v.BornHost == addr("10.0.0.1:7"), "born host %s, %v", v.BornHost, err)
}

func TestPatch(t *testing.T) {
	t.Parallel()
	for _, host := range []string{"10.1.2.3:4567", "[::1]:4567"} {
		r := record()
		r.BornHost = addr(host)
		b := encode(r)
		message.Patch(b, 11, 1<<40, 1_800_000_000_000)
		r.QueueOffset, r.CommitLogOffset, r.StoreTimestamp = 11, 1<<40, 1_800_000_000_000
		v := require.Value(message.ParseVerify(b))(t)
		wantView(t, &v, &r, len(b))
	}
}

func TestParse_Malformed(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(b []byte) []byte{
		"nothing":             func([]byte) []byte { return nil },
		"half a header":       func(b []byte) []byte { return b[:40] },
		"magic":               func(b []byte) []byte { b[4] = 0; return b },
		"blank magic":         func(b []byte) []byte { copy(b[4:], []byte{0xCB, 0xD4, 0x31, 0x94}); return b },
		"cut off":             func(b []byte) []byte { return b[:len(b)-1] },
		"size too large":      func(b []byte) []byte { b[3]++; return append(b, 0) },
		"size too small":      func(b []byte) []byte { b[3]--; return b },
		"negative size":       func(b []byte) []byte { b[0] = 0x80; return b },
		"size zero":           func(b []byte) []byte { copy(b, []byte{0, 0, 0, 0}); return b },
		"address family":      func(b []byte) []byte { b[39] |= 0x10; return b },
		"body too long":       func(b []byte) []byte { b[87]++; return b },
		"negative body":       func(b []byte) []byte { b[84] = 0xFF; return b },
		"v2 of a v1 record":   func(b []byte) []byte { b[7] = 0xAB; return b },
		"properties too long": func(b []byte) []byte { b[len(b)-len("TAGS\x01A\x02")-1]++; return b },
	} {
		v, err := message.Parse(damage(encode(record())))
		assert.ErrorIs(t, err, message.ErrMalformed, "%s: %+v", name, v)
	}
}

func TestParseVerify_BodyChanged(t *testing.T) {
	t.Parallel()
	b := encode(record())
	b[bytes.Index(b, []byte("body"))] ^= 1
	require.Value(message.Parse(b))(t)
	_, err := message.ParseVerify(b)
	require.ErrorIs(t, err, message.ErrMalformed, "ParseVerify")
}

// The hashes are Java's: "TagA".hashCode() and so on.
func TestTagsHash(t *testing.T) {
	t.Parallel()
	for tags, want := range map[string]int64{
		"": 0, "a": 97, "TagA": 2598919, "polygenelubricants": -2147483648, "é": 233, "😀": 1772899, "标签": 857175,
	} {
		assert.Equal(t, message.TagsHash([]byte(tags)), want, "TagsHash(%q)", tags)
	}
}

func TestOffsetID(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		host   string
		offset int64
		want   string
	}{
		{"127.0.0.1:24911", 0, "7F0000010000614F0000000000000000"},
		{"127.0.0.2:22911", 0x11B56, "7F0000020000597F0000000000011B56"},
		{"[2001:db8::1]:10911", 1 << 40, "20010DB800000000000000000000000100002A9F0000010000000000"},
	} {
		got := string(message.AppendOffsetID(nil, addr(c.host), c.offset))
		assert.Equal(t, got, c.want, "AppendOffsetID")
		for _, id := range []string{got, strings.ToLower(got)} {
			host, offset, err := message.ParseOffsetID(id)
			assert.True(t, err == nil && host == addr(c.host) && offset == c.offset, "ParseOffsetID(%s) = %s, %d, %v", id, host, offset, err)
		}
	}
	for _, id := range []string{"", "7F", strings.Repeat("G", 32), strings.Repeat("0", 33), strings.Repeat("0", 55)} {
		_, _, err := message.ParseOffsetID(id)
		assert.Error(t, err, "ParseOffsetID(%q) accepted it", id)
	}
}

func TestAppendUniqKey(t *testing.T) {
	t.Parallel()
	one := string(message.AppendUniqKey(nil, netip.MustParseAddr("10.0.0.1"), 5))
	two := string(message.AppendUniqKey(nil, netip.MustParseAddr("10.0.0.1"), 5))
	v6 := string(message.AppendUniqKey(nil, netip.MustParseAddr("::1"), 5))
	if len(one) != 32 || len(v6) != 56 || one == two || !strings.HasPrefix(one, "0A000001") || strings.Trim(one+v6, "0123456789ABCDEF") != "" {
		t.Fatalf("keys %s, %s, %s", one, two, v6)
	}
}

func batchItem(flag byte, body, properties string) []byte {
	b := []byte{0, 0, 0, byte(22 + len(body) + len(properties)), 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, flag, 0, 0, 0, byte(len(body))}
	b = append(append(b, body...), 0, byte(len(properties)))
	return append(b, properties...)
}

func TestNextInBatch(t *testing.T) {
	t.Parallel()
	batch := append(batchItem(1, "one", "K\x01v\x02"), batchItem(2, "", "")...)
	first, rest, err := message.NextInBatch(batch)
	require.NoError(t, err)
	assert.True(t, first.Flag == 1 && string(first.Body) == "one" && string(first.Properties) == "K\x01v\x02", first)
	second, rest, err := message.NextInBatch(rest)
	require.NoError(t, err)
	assert.True(t, second.Flag == 2 && len(second.Body) == 0 && len(rest) == 0, "second %+v, rest %d", second, len(rest))
	for name, damage := range map[string]func(b []byte){
		"body too long":   func(b []byte) { b[19] = 200 },
		"body too short":  func(b []byte) { b[19] = 0 },
		"negative body":   func(b []byte) { b[16] = 0xFF },
		"properties long": func(b []byte) { b[24]++ },
	} {
		b := batchItem(1, "one", "K\x01v\x02")
		damage(b)
		item, _, err := message.NextInBatch(b)
		assert.ErrorIs(t, err, message.ErrMalformed, "%s: %+v, %v, want ErrMalformed", name, item, err)
	}
}

// goldenRecords are the bodies of the recorded pulls: records as the real 5.5.0 stored them.
func goldenRecords(tb testing.TB) [][]byte {
	tb.Helper()
	files, err := filepath.Glob("../test/golden/frames/*.jsonl.gz")
	require.True(tb, err == nil && len(files) != 0, "golden frames: %v, %v", files, err)
	var all [][]byte
	for _, file := range files {
		unzipped := require.Value(gzip.NewReader(strings.NewReader(fixture.Text(tb, file))))(tb)
		for lines := json.NewDecoder(unzipped); lines.More(); {
			var row struct {
				Kind                   string
				Code, ReqCode, BodyLen int
				RawHex                 string
				RawTruncated           bool
			}
			require.NoError(tb, lines.Decode(&row))
			if row.Kind != "response" || row.ReqCode != 11 || row.Code != 0 || row.RawTruncated {
				continue
			}
			raw := require.Value(hex.DecodeString(row.RawHex))(tb)
			for rest := raw[len(raw)-row.BodyLen:]; len(rest) > 0; {
				n := int(binary.BigEndian.Uint32(rest))
				require.True(tb, n > 0 && n <= len(rest), "%s: a record of %d bytes in %d", file, n, len(rest))
				all = append(all, rest[:n])
				rest = rest[n:]
			}
		}
	}
	return all
}

// RocketMQ's records parse and encode to the same bytes.
func TestEncode_Golden(t *testing.T) {
	t.Parallel()
	records := goldenRecords(t)
	require.AtLeast(t, len(records), 50, "golden records")
	for i, b := range records {
		v, err := message.ParseVerify(b)
		require.NoError(t, err, "record %d", i)
		out := encode(recordOf(&v))
		assert.True(t, bytes.Equal(out, b), "record %d:\n got %x\nwant %x", i, out, b)
	}
}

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
