package compression

import (
	"bytes"
	"compress/gzip"
	"encoding/hex"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

var content = bytes.Repeat([]byte("order "), 1000)

// samples hold content as the compressors of RocketMQ's Java client write it.
var samples = map[string]string{
	Zlib: "785eedc4211100000804b02a8403fd77f41784c06e62d99eadd8b66ddbb66ddbb6edc7078a23bad9",
	LZ4:  "04224d18607073270000006f6f72646572200600ffffffffffffffffffffffffffffffffffffffffffffff6950726465722000000000",
	Zstd: "28b52ffd0058740000306f726465722001006797be1401010000",
}

func sample(tb testing.TB, format string) []byte {
	return require.Value(hex.DecodeString(samples[format]))(tb)
}

func TestDecompress(t *testing.T) {
	for format := range samples {
		body := sample(t, format)
		if got, err := Decompress(body, int64(len(content))); err != nil || !bytes.Equal(got, content) || Format(body) != format {
			t.Errorf("%s: got %d bytes of %s, %v", format, len(got), Format(body), err)
		}
		_, err := Decompress(body, int64(len(content)-1))
		assert.ErrorIs(t, err, ErrTooLarge, "%s beyond the limit", format)
		for end := range len(body) {
			if got, err := Decompress(body[:end], MaxBytes); err == nil && !bytes.Equal(got, content) {
				t.Errorf("%s, cut to %d of %d bytes, yields %d bytes", format, end, len(body), len(got))
			}
		}
		for _, to := range []string{Gzip, Zlib} {
			converted, err := Convert(body, to)
			if got, _ := Decompress(converted, MaxBytes); err != nil || Format(converted) != to || !bytes.Equal(got, content) {
				t.Errorf("%s as %s: got %d bytes, %v", format, to, len(got), err)
			}
		}
	}
	budget := Budget{spent: maxListBytes - int64(len(content)) + 1}
	_, format := budget.Decompress(sample(t, Zlib), Zlib)
	assert.Equal(t, format, Zlib, "a body beyond the budget")
	assert.AtLeast(t, budget.spent, maxListBytes, "a failure costs too")
}

func TestHeadAndContains(t *testing.T) {
	for format := range samples {
		if body := sample(t, format); string(Head(body, 7)) != "order o" || !Contains(body, []byte("r o")) || Contains(body, []byte("oo")) {
			t.Errorf("%s starts with %q", format, Head(body, 7))
		}
	}
	assert.Equal(t, string(Head([]byte("corrupt"), 4)), "corr")
	assert.EqualSlices(t, Head(sample(t, Zlib), len(content)), content)
	f := finder{text: []byte("needle")}
	for _, part := range []string{"a long ne", "e", "dl"} {
		require.Value(f.Write([]byte(part)))(t)
	}
	_, err := f.Write([]byte("e"))
	assert.ErrorIs(t, err, errFound, "a text in several writes")
}

func FuzzDecompress(f *testing.F) {
	for format := range samples {
		f.Add(sample(f, format))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		const limit = 10_000
		got, _ := Decompress(body, limit)
		assert.AtMost(t, len(got), limit, "got this many bytes")
	})
}

func TestContent_IsReadInWholeCharacters(t *testing.T) {
	long := strings.Repeat("订", pieceBytes)
	for text, head := range map[string]string{long: "订", "\xff\xff" + long: "\xff\xff\xe8\xae", "a\xe8": "a\xe8"} {
		var packed, copied bytes.Buffer
		w := gzip.NewWriter(&packed)
		require.NoError(t, errors.Join(ContentOf([]byte(text), "").Copy(w), w.Close()))
		c := ContentOf(packed.Bytes(), Gzip)
		assert.NoError(t, c.Copy(&copied))
		assert.True(t, copied.String() == text, head)
		assert.Equal(t, c.Size, len(text))
		assert.Equal(t, string(c.Head(4)), head)
		assert.Equal(t, c.Each(func([]byte) error { return io.ErrShortWrite }), io.ErrShortWrite)
	}
	assert.DeepEqual(t, ContentOf([]byte("rot"), Zlib), Content{Size: 3, Format: Zlib, body: []byte("rot")})
}
