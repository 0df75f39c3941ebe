package rocksdb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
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

// eachRecord visits the complete records. A record cut off by the end of the file was never acknowledged;
// with whole set it is an error, and so is an empty file.
func eachRecord(f file, whole bool, visit func(record []byte) error) error {
	buffer := make([]byte, min(logBlockSize, f.Size()))
	var record []byte
	torn := f.Size() == 0
	for start := int64(0); start < f.Size(); start += logBlockSize {
		block := buffer[:min(logBlockSize, f.Size()-start)]
		if _, err := f.ReadAt(block, start); err != nil {
			return err
		}
		for at := 0; at < len(block) && logBlockSize-at >= fragmentHeader; {
			kind, fragment, err := fragmentAt(block, at)
			if errors.Is(err, errTruncated) {
				torn = true
				break
			}
			if err == nil && torn {
				err = errors.New("a record follows a gap")
			}
			if err != nil {
				return fmt.Errorf("%w at byte %d", err, start+int64(at))
			}
			at += fragmentHeader + len(fragment)
			record = append(record, fragment...)
			if kind == fragmentFull || kind == fragmentLast {
				if err := visit(record); err != nil {
					return err
				}
				record = record[:0]
			}
		}
	}
	if whole && (torn || len(record) > 0) {
		return errTruncated
	}
	return nil
}

// fragmentAt returns errTruncated where the file ends or only zeros follow.
func fragmentAt(block []byte, at int) (kind byte, fragment []byte, err error) {
	rest := block[at:]
	if len(rest) < fragmentHeader || len(bytes.TrimLeft(rest, "\x00")) == 0 {
		return 0, nil, errTruncated
	}
	end := fragmentHeader + int(binary.LittleEndian.Uint16(rest[4:]))
	switch kind = rest[6]; {
	case at+end > logBlockSize:
		return 0, nil, errChecksum
	case end > len(rest):
		return 0, nil, errTruncated
	case maskedCRC(rest[6:end]) != binary.LittleEndian.Uint32(rest):
		return 0, nil, errChecksum
	case kind < fragmentFull || kind > fragmentLast:
		return 0, nil, fmt.Errorf("unsupported record type %d", kind)
	}
	return kind, rest[fragmentHeader:end], nil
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
