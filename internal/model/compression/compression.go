// Package compression reads the message bodies that producers have compressed.
package compression

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"fmt"
	"io"

	fastgzip "github.com/klauspost/compress/gzip"
	fastzlib "github.com/klauspost/compress/zlib"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// MaxBytes bounds a decompressed body. Producers refuse to send more than 4 MiB unless they are told otherwise.
const MaxBytes = 64 << 20

// usualWindow is the largest window of ZSTD's ordinary levels. A decoder allocates the window that a body declares.
const usualWindow = 8 << 20

// ErrTooLarge means that a body decompresses to more than the limit.
var ErrTooLarge = errors.New("the decompressed body is too large")

// Formats of a compressed body.
const (
	Zlib = "ZLIB"
	Gzip = "GZIP"
	LZ4  = "LZ4"
	Zstd = "ZSTD"
)

// Format returns the format of a compressed body. It goes by the first bytes, because a record's flag has no value for
// gzip, and gRPC clients call zlib GZIP too.
func Format(body []byte) string {
	switch {
	case bytes.HasPrefix(body, []byte{0x1f, 0x8b}):
		return Gzip
	case bytes.HasPrefix(body, []byte{0x04, 0x22, 0x4d, 0x18}):
		return LZ4
	case bytes.HasPrefix(body, []byte{0x28, 0xb5, 0x2f, 0xfd}):
		return Zstd
	}
	return Zlib
}

// Decompress returns the whole content of a compressed body, unless it has more than limit bytes.
func Decompress(body []byte, limit int64) ([]byte, error) {
	var plain bytes.Buffer
	if err := expand(&plain, body, limit); err != nil {
		return nil, err
	}
	return plain.Bytes(), nil
}

// Convert returns a compressed body in the format Gzip or Zlib. It does not hold the content in memory.
func Convert(body []byte, format string) ([]byte, error) {
	var packed bytes.Buffer
	// The standard writers take so long for large bodies that a receive of a whole batch times out.
	var w io.WriteCloser = fastzlib.NewWriter(&packed)
	if format == Gzip {
		w = fastgzip.NewWriter(&packed)
	}
	if err := errors.Join(expand(w, body, MaxBytes), w.Close()); err != nil {
		return nil, err
	}
	return packed.Bytes(), nil
}

func expand(to io.Writer, body []byte, limit int64) error {
	r, err := open(body, limit)
	var n int64
	if err == nil {
		n, err = io.Copy(to, io.LimitReader(r, limit+1))
		err = cmp.Or(err, r.Close())
	}
	switch {
	case n > limit, errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, zstd.ErrDecoderSizeExceeded):
		return fmt.Errorf("%w: the limit is %d bytes", ErrTooLarge, limit)
	case err != nil:
		return fmt.Errorf("decompress a %s body: %w", Format(body), err)
	}
	return nil
}

func open(body []byte, limit int64) (io.ReadCloser, error) {
	in := bytes.NewReader(body)
	switch Format(body) {
	case Gzip:
		return gzip.NewReader(in)
	case LZ4:
		return io.NopCloser(lz4.NewReader(in)), nil
	case Zstd:
		r, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(uint64(max(limit, usualWindow))))
		if err != nil {
			return nil, err
		}
		return r.IOReadCloser(), nil
	}
	return zlib.NewReader(in)
}
