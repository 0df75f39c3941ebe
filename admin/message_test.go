package admin

import (
	"bytes"
	"compress/zlib"
	"net/netip"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
)

func encoded(t *testing.T, rec *message.Record) []byte {
	t.Helper()
	b := make([]byte, message.EncodedLen(rec))
	return b[:message.Encode(b, rec)]
}

func TestMessagesOf(t *testing.T) {
	t.Parallel()
	var packed bytes.Buffer
	w := zlib.NewWriter(&packed)
	require.NoError(t, rig.Err(w.Write([]byte("a long text"))))
	require.NoError(t, w.Close())
	host := netip.MustParseAddrPort("10.1.2.3:10911")
	plain := message.Record{Topic: "t", Body: []byte("plain"), StoreHost: host, CommitLogOffset: 7,
		Properties: message.PropertyAppend(message.PropertyAppend(nil, "KEYS", "a b"), "UNIQ_KEY", "ID")}
	inflated := message.Record{Topic: "t", Body: packed.Bytes(), SysFlag: message.SysFlagCompressed, StoreHost: host}
	kept := message.Record{Topic: "t", Body: []byte("\x04\x22\x4d\x18?"), SysFlag: message.SysFlagCompressed | 0x100, StoreHost: host}
	list, err := messagesOf(bytes.Join([][]byte{encoded(t, &plain), encoded(t, &inflated), encoded(t, &kept)}, nil), "broker-a")
	require.NoError(t, err)
	require.Equal(t, len(list), 3)
	list = New(Options{}).decompressed(list)
	if m := list[0]; string(m.Body) != "plain" || m.MsgID != "ID" || m.Keys != "a b" || m.OffsetMsgID != "0A01020300002A9F0000000000000007" {
		t.Errorf("got %+v", m)
	}
	if m := list[1]; string(m.Body) != "a long text" || m.Compressed != "" || m.MsgID != m.OffsetMsgID {
		t.Errorf("got %+v", m)
	}
	m := list[2]
	assert.True(t, bytes.Equal(m.Body, kept.Body) && m.Compressed == "LZ4", "got %+v", m)
	assert.Error(t, rig.Err(messagesOf([]byte("no record"), "broker-a")), "nonsense was read")
}

func TestIsOffsetID(t *testing.T) {
	t.Parallel()
	for id, want := range map[string]bool{
		"0A01020300002A9F0000000000000007":                         true,
		"000000000000000000000000000000010000271100000000000000AB": true,
		"7F00000191BC1B2C3D4E5F60718293A4":                         false, // a client's: its process is not 0
		"order-17":                                                 false,
		"":                                                         false,
	} {
		assert.Equal(t, IsOffsetID(id), want, "IsOffsetID(%q)", id)
	}
}

func TestHasKey(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]bool{"": false, "k": true, "a k": true, " k  a": true, "kk": false} {
		assert.Equal(t, hasKey(keys, "k"), want, "hasKey(%q)", keys)
	}
}
