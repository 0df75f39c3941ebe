package rocksdb

import (
	"encoding/binary"
	"errors"
	"fmt"
)

const (
	tableMagic   = 0x88e241b785f4cff7
	footerSize   = 53 // checksum type, two block handles, padding, format, magic
	blockTrailer = 5  // compression type, checksum
	keyTrailer   = 8  // sequence number and kind

	checksumCRC32C = 1
	hasHashIndex   = 1 << 31 // a flag in the number of restart points
)

// versions holds the newest entry of each key over all tables.
type versions map[string]version

type version struct {
	sequence uint64
	deleted  bool
	value    string
}

func (v versions) live() map[string]string {
	values := make(map[string]string, len(v))
	for key, newest := range v {
		if !newest.deleted {
			values[key] = newest.value
		}
	}
	return values
}

func (v versions) addTable(data []byte) error {
	if len(data) < footerSize || binary.LittleEndian.Uint64(data[len(data)-8:]) != tableMagic {
		return errors.New("not a block-based table")
	}
	if format := binary.LittleEndian.Uint32(data[len(data)-12:]); format != 4 && format != 5 {
		return fmt.Errorf("unsupported table format %d", format)
	}
	footer := &decoder{rest: data[len(data)-footerSize:]}
	if checksum := footer.uvarint(); checksum != checksumCRC32C {
		return fmt.Errorf("unsupported checksum type %d", checksum)
	}
	_, _ = footer.uvarint(), footer.uvarint() // the meta index
	index := block(data, footer)
	for index.more() {
		if index.uvarint() != 0 {
			return errors.New("unsupported index with shared keys")
		}
		index.text()
		if err := v.addBlock(block(data, index)); err != nil {
			return err
		}
	}
	return index.err
}

func (v versions) addBlock(d *decoder) error {
	var key []byte
	for d.more() {
		shared, unshared, size := d.uvarint(), d.uvarint(), d.uvarint()
		if shared > uint64(len(key)) {
			return errTruncated
		}
		if key = append(key[:shared], d.take(unshared)...); len(key) < keyTrailer {
			return errTruncated
		}
		name, trailer := string(key[:len(key)-keyTrailer]), binary.LittleEndian.Uint64(key[len(key)-keyTrailer:])
		if byte(trailer) > kindPut {
			return fmt.Errorf("unsupported table entry of kind %d", byte(trailer))
		}
		entry := version{sequence: trailer >> 8, deleted: byte(trailer) == kindDelete, value: string(d.take(size))}
		if entry.sequence >= v[name].sequence {
			v[name] = entry
		}
	}
	return d.err
}

// block consumes a block handle and returns a decoder for the block's entries.
func block(table []byte, handle *decoder) *decoder {
	file := decoder{rest: table}
	file.take(handle.uvarint())
	start := file.rest
	content, trailer := file.take(handle.uvarint()), file.take(blockTrailer)
	if handle.err != nil || file.err != nil || len(content) < 4 {
		return &decoder{err: errTruncated}
	}
	if trailer[0] != 0 {
		return &decoder{err: fmt.Errorf("unsupported compression %d", trailer[0])}
	}
	if maskedCRC(start[:len(content)+1]) != binary.LittleEndian.Uint32(trailer[1:]) {
		return &decoder{err: errChecksum}
	}
	// The offsets of the restart points and their number end the block.
	restarts := binary.LittleEndian.Uint32(content[len(content)-4:])
	end := int64(len(content)) - 4
	if restarts&hasHashIndex != 0 && end >= 2 {
		// Buckets of one byte and their number lie between the two.
		end -= 2 + int64(binary.LittleEndian.Uint16(content[end-2:]))
	}
	end -= 4 * int64(restarts&^hasHashIndex)
	if end < 0 {
		return &decoder{err: errors.New("unsupported block layout")}
	}
	return &decoder{rest: content[:end]}
}
