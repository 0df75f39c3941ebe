package rocksdb

import (
	"bytes"
	"compress/bzip2"
	"compress/flate"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

const (
	blockTrailer = 5       // compression type, checksum
	hasHashIndex = 1 << 31 // a flag in the number of restart points
	// maxBlock is far above RocketMQ's blocks of 128 KiB and the index of its largest tables.
	maxBlock = 256 << 20
)

// Compression types of blocks.
const (
	compressionNone   = 0
	compressionSnappy = 1
	compressionZlib   = 2
	compressionBZip2  = 3
	compressionLZ4    = 4
	compressionLZ4HC  = 5
	compressionZSTD   = 7
)

// block decodes the entries of one block of a table after another, and reuses its buffers.
type block struct {
	decoder
	key           []byte
	stored, plain []byte
}

// pair consumes an entry. The key is valid until the next call.
func (b *block) pair() (key, value []byte) {
	shared, unshared, size := b.uvarint(), b.uvarint(), b.uvarint()
	if shared > uint64(len(b.key)) {
		b.fail(errTruncated)
		return nil, nil
	}
	b.key = append(b.key[:shared], b.take(unshared)...)
	return b.key, b.take(size)
}

// read consumes a block handle and loads that block.
func (b *block) read(f file, handle *decoder) error {
	at, size := handle.uvarint(), handle.uvarint()
	if handle.err != nil || size > maxBlock || at > uint64(f.Size()) || at+size+blockTrailer > uint64(f.Size()) {
		return errTruncated
	}
	b.stored = resized(b.stored, size+blockTrailer)
	if _, err := f.ReadAt(b.stored, int64(at)); err != nil {
		return err
	}
	if maskedCRC(b.stored[:size+1]) != binary.LittleEndian.Uint32(b.stored[size+1:]) {
		return errChecksum
	}
	content, err := b.decompress(b.stored[size], b.stored[:size])
	if err != nil {
		return err
	}
	b.key = b.key[:0]
	b.rest, err = entriesOf(content)
	return err
}

func resized(buffer []byte, size uint64) []byte { return slices.Grow(buffer[:0], int(size))[:size] }

var zstdDecoder = sync.OnceValues(func() (*zstd.Decoder, error) {
	return zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecodeAllCapLimit(true))
})

func (b *block) decompress(compression byte, stored []byte) (content []byte, err error) {
	if compression == compressionNone {
		return stored, nil
	}
	d := decoder{rest: stored}
	size := d.uvarint()
	if d.err != nil || size > maxBlock {
		return nil, errTruncated
	}
	b.plain = resized(b.plain, size)
	switch compression {
	case compressionSnappy:
		content, err = snappy.Decode(b.plain, stored)
	case compressionZlib: // RocksDB leaves out zlib's header and checksum
		content, err = b.inflate(flate.NewReader(bytes.NewReader(d.rest)))
	case compressionBZip2:
		content, err = b.inflate(bzip2.NewReader(bytes.NewReader(d.rest)))
	case compressionLZ4, compressionLZ4HC:
		var n int
		n, err = lz4.UncompressBlock(d.rest, b.plain)
		content = b.plain[:n]
	case compressionZSTD:
		var decoder *zstd.Decoder
		if decoder, err = zstdDecoder(); err == nil {
			content, err = decoder.DecodeAll(d.rest, b.plain[:0])
		}
	default:
		return nil, fmt.Errorf("unsupported compression %d", compression)
	}
	if err == nil && uint64(len(content)) != size {
		err = errTruncated
	}
	return content, err
}

// inflate reads at most one byte beyond the size that the block declares.
func (b *block) inflate(stream io.Reader) ([]byte, error) {
	content := bytes.NewBuffer(b.plain[:0])
	_, err := content.ReadFrom(io.LimitReader(stream, int64(len(b.plain))+1))
	b.plain = content.Bytes()
	return b.plain, err
}

// entriesOf cuts off the offsets of the restart points and their number.
func entriesOf(content []byte) ([]byte, error) {
	end := int64(len(content)) - 4
	if end < 0 {
		return nil, errTruncated
	}
	restarts := binary.LittleEndian.Uint32(content[end:])
	if restarts&hasHashIndex != 0 && end >= 2 {
		// Buckets of one byte and their number lie between the two.
		end -= 2 + int64(binary.LittleEndian.Uint16(content[end-2:]))
	}
	end -= 4 * int64(restarts&^hasHashIndex)
	if end < 0 {
		return nil, errors.New("unsupported block layout")
	}
	return content[:end], nil
}
