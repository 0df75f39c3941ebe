package messageline

import (
	"bytes"
	"compress/zlib"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/plaintext"
)

func TestWrite_StreamsWhatTheEncoderWouldWrite(t *testing.T) {
	text := strings.Repeat("订单 \"😀\"\n\x00", 20_000)
	for name, content := range map[string]string{"short": "a<b", "text": text, "cut character": text + "\xe8\xae", "binary": "\xff" + text} {
		var packed bytes.Buffer
		w := zlib.NewWriter(&packed)
		if _, err := io.WriteString(w, content); errors.Join(err, w.Close()) != nil {
			t.Fatal("cannot compress")
		}
		for kind, m := range map[string]admin.Message{
			"plain":      {Body: []byte(content)},
			"compressed": {Body: packed.Bytes(), Compressed: "ZLIB"},
			"corrupt":    {Body: packed.Bytes()[:packed.Len()-1], Compressed: "ZLIB"},
		} {
			m.Properties = map[string]string{"body": `"body":null`}
			var got, want bytes.Buffer
			err := Write(plaintext.JSON(&got), Line{Message: m, DueMs: 7})
			m.Decompress()
			whole := Of(&m)
			whole.DueMs = 7
			if err := errors.Join(err, newEncoder(&want).Encode(whole)); err != nil || got.String() != want.String() {
				t.Errorf("%s, %s: got %d bytes and %v, want %d", name, kind, got.Len(), err, want.Len())
			}
		}
	}
}
