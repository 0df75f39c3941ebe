package rocksdb

import (
	"encoding/binary"
	"errors"
	"fmt"
)

const (
	tableMagic = 0x88e241b785f4cff7
	footerSize = 53 // checksum type, two block handles, padding, format, magic

	checksumCRC32C = 1
)

// Names of meta blocks.
const (
	rangesBlock     = "rocksdb.range_del"
	dictionaryBlock = "rocksdb.compression_dict"
)

// table is a cursor over a block-based table.
type table struct {
	file   file
	name   string
	ranges []deletedRange
	index  block
	data   block
	entry  entry
}

func (d directory) openTable(info tableInfo) (*table, error) {
	t := &table{name: fileName(info.number, tableSuffix)}
	var err error
	if t.file, err = d.open(t.name); err != nil {
		return nil, fmt.Errorf("%s: %w", t.name, err)
	}
	if err := t.readFooter(info); err != nil {
		t.close()
		return nil, fmt.Errorf("%s: %w", t.name, err)
	}
	return t, nil
}

// close ignores the error, because nothing was written.
func (t *table) close() { _ = t.file.close() }

func (t *table) readFooter(info tableInfo) error {
	data := make([]byte, footerSize)
	if t.file.Size() >= footerSize {
		if _, err := t.file.ReadAt(data, t.file.Size()-footerSize); err != nil {
			return err
		}
	}
	if binary.LittleEndian.Uint64(data[footerSize-8:]) != tableMagic {
		return errors.New("not a block-based table")
	}
	if format := binary.LittleEndian.Uint32(data[footerSize-12:]); format != 4 && format != 5 {
		return fmt.Errorf("unsupported table format %d", format)
	}
	footer := &decoder{rest: data}
	if checksum := footer.uvarint(); checksum != checksumCRC32C {
		return fmt.Errorf("unsupported checksum type %d", checksum)
	}
	var meta block
	if err := meta.read(t.file, footer); err != nil {
		return err
	}
	for meta.more() {
		name, handle := meta.pair()
		switch string(name) {
		case dictionaryBlock:
			return errors.New("unsupported compression with a dictionary")
		case rangesBlock:
			if err := t.readRanges(&decoder{rest: handle}, info); err != nil {
				return err
			}
		}
	}
	return errors.Join(meta.err, t.index.read(t.file, footer))
}

// readRanges cuts the range deletions to the table's bounds, outside of which they are no longer valid.
func (t *table) readRanges(handle *decoder, info tableInfo) error {
	var ranges block
	if err := ranges.read(t.file, handle); err != nil {
		return err
	}
	for ranges.more() {
		var from entry
		key, to := ranges.pair()
		if !from.setKey(key) {
			return errTruncated
		}
		t.ranges = append(t.ranges, deletedRange{max(string(from.key), info.from), min(string(to), info.to), from.sequence})
	}
	return ranges.err
}

func (t *table) next() (*entry, error) {
	found, err := t.readEntry()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", t.name, err)
	}
	if !found {
		return nil, nil
	}
	return &t.entry, nil
}

func (t *table) readEntry() (found bool, err error) {
	for !t.data.more() {
		if !t.index.more() {
			return false, t.index.err
		}
		if t.index.uvarint() != 0 {
			return false, errors.New("unsupported index with shared keys")
		}
		t.index.bytes()
		if err := t.data.read(t.file, &t.index.decoder); err != nil {
			return false, err
		}
	}
	key, value := t.data.pair()
	if t.data.err != nil || !t.entry.setKey(key) {
		return false, errTruncated
	}
	t.entry.value = value
	if kind := t.entry.kind; kind != kindPut && kind != kindDelete && kind != kindSingleDelete {
		return false, fmt.Errorf("unsupported table entry of kind %d", kind)
	}
	return true, nil
}
