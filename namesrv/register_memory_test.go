package namesrv

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"errors"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
)

func TestCompressedRegistration_ReservesBeforeItDecodes(t *testing.T) {
	t.Parallel()
	blob := func(text string) []byte {
		return append(binary.BigEndian.AppendUint32(nil, uint32(len(text))), text...)
	}
	for name, plain := range map[string][]byte{
		"a long text": make([]byte, 1<<20),
		"a long list": blob("[" + strings.Repeat("0,", 50_000) + "0]"),
		"many topics": append(blob("{}"), blob(strings.Repeat("x", 50_000))...),
	} {
		var body bytes.Buffer
		z := zlib.NewWriter(&body)
		if _, err := z.Write(plain); errors.Join(err, z.Close()) != nil {
			t.Fatal(err)
		}
		room := 1 << 20
		reserve := func(n int) bool {
			room -= n
			return room >= 0
		}
		_, err := inflateRegisterBody(body.Bytes(), reserve)
		assert.ErrorIs(t, err, errNoRoom, name)
	}
}
