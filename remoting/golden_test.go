package remoting_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"sort"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// Every recorded frame decodes to its recorded fields, also after a round trip in either encoding.
func TestDecode_Golden(t *testing.T) {
	t.Parallel()
	for _, g := range goldenFrames(t) {
		var cmd remoting.Command
		require.NoError(t, remoting.Decode(g.raw, &cmd), g)
		assert.Equal(t, text(&cmd), wantText(t, g), g)
		assert.Equal(t, text(decoded(t, remoting.AppendCommand(nil, &cmd))), text(&cmd), "%v as JSON", g)
		if cmd.Code != int32(int16(cmd.Code)) {
			continue // the binary header cannot carry it
		}
		assert.Equal(t, text(decoded(t, remoting.AppendCommandBinary(nil, &cmd))), withoutEmpty(&cmd), "%v as ROCKETMQ", g)
	}
}

// The encoder reproduces RocketMQ's replies byte for byte.
func TestAppendReplyHead_Golden(t *testing.T) {
	t.Parallel()
	replies, pushes := 0, 0
	for _, g := range goldenFrames(t) {
		if g.Dir != "s2c" {
			continue
		}
		var cmd remoting.Command
		require.NoError(t, remoting.Decode(g.raw, &cmd), g)
		var reply remoting.Reply
		reply.Code, reply.Remark, reply.Body = cmd.Code, cmd.Remark, cmd.Body
		if g.Header.ExtFields != nil {
			reply.Ext.Open()
		}
		for _, f := range cmd.Ext.All() {
			reply.Ext.Bytes(string(f.Key), f.Value)
		}
		var got []byte
		if g.Kind == "request" {
			pushes++
			got = remoting.AppendRequest(nil, cmd.Code, cmd.Opaque, cmd.Flag, &reply.Ext, cmd.Body)
		} else {
			replies++
			got = remoting.AppendReplyHead(nil, cmd.Opaque, &reply)
		}
		want := g.raw
		if g.Header.Remark != nil && *g.Header.Remark == "" {
			// No client tells an empty remark from none, so a Reply has none.
			want, got = bytes.Replace(want[8:], []byte(`"remark":"",`), nil, 1), got[8:]
		}
		assert.True(t, bytes.Equal(got, want), "%s:%d:\n got %q\nwant %q", g.file, g.line, got, want)
	}
	require.True(t, replies >= 1000 && pushes >= 10, "compared %d replies and %d pushes", replies, pushes)
}

// Parts are counted by the length word and written by the caller.
func TestAppendReplyHead_Parts(t *testing.T) {
	t.Parallel()
	r := remoting.Reply{Body: []byte("ab"), Parts: [][]byte{[]byte("cde"), []byte("f")}}
	frame := remoting.AppendReplyHead([]byte("before"), 7, &r)[len("before"):]
	length, err := remoting.FrameLength(frame)
	require.True(t, err == nil && length == len(frame)+4, "FrameLength = %d, %v, want %d", length, err, len(frame)+4)
	cmd := decoded(t, append(frame, "cdef"...))
	assert.Equal(t, string(cmd.Body), "abcdef")
	assert.Equal(t, cmd.Opaque, 7)
}

func decoded(t *testing.T, frame []byte) *remoting.Command {
	t.Helper()
	var cmd remoting.Command
	require.NoError(t, remoting.Decode(frame, &cmd))
	return &cmd
}

func text(c *remoting.Command) string {
	fields := make([]string, 0, c.Ext.Len())
	for _, f := range c.Ext.All() {
		fields = append(fields, fmt.Sprintf("%s=%q", f.Key, f.Value))
	}
	sort.Strings(fields)
	return fmt.Sprintf("code %d %s version %d opaque %d flag %d remark %q body %d %s",
		c.Code, c.Language, c.Version, c.Opaque, c.Flag, c.Remark, len(c.Body), strings.Join(fields, " "))
}

func withoutEmpty(c *remoting.Command) string {
	kept := *c
	kept.Ext = remoting.Fields{}
	for _, f := range c.Ext.All() {
		if len(f.Value) > 0 {
			kept.Ext.Add(f.Key, f.Value)
		}
	}
	return text(&kept)
}

// wantText is the text of the recorded header.
func wantText(t *testing.T, g *goldenFrame) string {
	t.Helper()
	h := g.Header
	var cmd remoting.Command
	cmd.Body = make([]byte, g.BodyLen)
	if _, err := fmt.Sscan(strings.Trim(string(h.Code), `"`), &cmd.Code); err != nil && len(h.Code) > 0 {
		t.Fatalf("%s:%d: code %s: %v", g.file, g.line, h.Code, err)
	}
	cmd.Language = wantLanguage(h.Language)
	cmd.Version, cmd.Opaque, cmd.Flag = value(h.Version), value(h.Opaque), value(h.Flag)
	cmd.Remark = value(h.Remark)
	for key, raw := range h.ExtFields {
		v := string(raw)
		if strings.HasPrefix(v, `"`) {
			require.NoError(t, json.Unmarshal(raw, &v), g)
		}
		// The binary header knows no difference between an empty value and none.
		if v != "null" && (v != "" || g.Serialize != "ROCKETMQ") {
			cmd.Ext.Set(key, v)
		}
	}
	return text(&cmd)
}

func wantLanguage(name *string) remoting.Language {
	if name == nil {
		return remoting.LanguageJava
	}
	for l := remoting.LanguageJava; l < 20; l++ {
		if l.String() == *name {
			return l
		}
	}
	return remoting.LanguageOther
}

func value[T any](v *T) (zero T) {
	if v == nil {
		return zero
	}
	return *v
}
