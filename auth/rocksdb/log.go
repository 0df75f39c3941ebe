package rocksdb

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
)

// A log is a sequence of blocks. A record is cut into fragments that do not cross blocks.
const (
	logBlockSize   = 32 << 10
	fragmentHeader = 7 // checksum, length, type

	fragmentFull   = 1
	fragmentFirst  = 2
	fragmentMiddle = 3
	fragmentLast   = 4
)

// Kinds of entries in batches and tables.
const (
	kindDelete = 0
	kindPut    = 1
	// In a batch, these are followed by the number of a column family.
	kindFamilyDelete = 4
	kindFamilyPut    = 5
)

const batchHeader = 12 // sequence number, count

// decodeLog returns the complete records. A record cut off by the end of the file was never acknowledged;
// with whole set it is an error, and so is an empty file.
func decodeLog(data []byte, whole bool) (records [][]byte, err error) {
	var record []byte
	at := 0
	for at+fragmentHeader <= len(data) {
		if left := logBlockSize - at%logBlockSize; left < fragmentHeader {
			at += left
			continue
		}
		end := at + fragmentHeader + int(binary.LittleEndian.Uint16(data[at+4:]))
		if end > len(data) || len(bytes.TrimLeft(data[at:], "\x00")) == 0 {
			break
		}
		if maskedCRC(data[at+6:end]) != binary.LittleEndian.Uint32(data[at:]) {
			return nil, fmt.Errorf("%w at byte %d", errChecksum, at)
		}
		record = append(record, data[at+fragmentHeader:end]...)
		switch kind := data[at+6]; kind {
		case fragmentFull, fragmentLast:
			records, record = append(records, record), nil
		case fragmentFirst, fragmentMiddle:
		default:
			return nil, fmt.Errorf("unsupported record type %d", kind)
		}
		at = end
	}
	if whole && (at < len(data) || record != nil || records == nil) {
		return nil, errTruncated
	}
	return records, nil
}

// encodeLog returns a log of one record.
func encodeLog(record []byte) (log []byte) {
	fragments := slices.Collect(slices.Chunk(record, logBlockSize-fragmentHeader))
	for i, fragment := range fragments {
		kind := byte(fragmentMiddle)
		switch {
		case len(fragments) == 1:
			kind = fragmentFull
		case i == 0:
			kind = fragmentFirst
		case i == len(fragments)-1:
			kind = fragmentLast
		}
		typed := append([]byte{kind}, fragment...)
		log = binary.LittleEndian.AppendUint32(log, maskedCRC(typed))
		log = append(binary.LittleEndian.AppendUint16(log, uint16(len(fragment))), typed...)
	}
	return log
}

// replay applies the batches of a write-ahead log to the values of a column family.
func replay(data []byte, whole bool, family uint64, values map[string]string) error {
	batches, err := decodeLog(data, whole)
	if err != nil {
		return err
	}
	for _, batch := range batches {
		d := decoder{rest: batch}
		for d.take(batchHeader); d.more(); {
			kind, in := d.uvarint(), uint64(0)
			if kind == kindFamilyPut || kind == kindFamilyDelete {
				in = d.uvarint()
			}
			switch key := d.text(); kind {
			case kindPut, kindFamilyPut:
				if value := d.text(); in == family {
					values[key] = value
				}
			case kindDelete, kindFamilyDelete:
				if in == family {
					delete(values, key)
				}
			default:
				return fmt.Errorf("unsupported batch entry of kind %d", kind)
			}
		}
		if d.err != nil {
			return d.err
		}
	}
	return nil
}

func encodeBatch(values map[string]string) []byte {
	batch := binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint64(nil, 1), uint32(len(values)))
	for _, key := range slices.Sorted(maps.Keys(values)) {
		batch = appendText(appendText(append(batch, kindPut), key), values[key])
	}
	return batch
}
