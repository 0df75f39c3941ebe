package keytable

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
)

const (
	stateVersion = 1
	runSuffix    = ".keys"
)

// runFile names a run in a state.
type runFile struct {
	id   uint64
	size int
}

func (f runFile) base() string { return fmt.Sprintf("%016x%s", f.id, runSuffix) }

// encodeState lists runs, the newest first. The state of an empty table is nil.
func encodeState(files []runFile) []byte {
	if len(files) == 0 {
		return nil
	}
	state := []byte{stateVersion}
	for _, f := range files {
		state = appendNumbers(binary.LittleEndian.AppendUint64(state, f.id), f.size)
	}
	return binary.LittleEndian.AppendUint32(state, crc32.Checksum(state, castagnoli))
}

func decodeState(state []byte) ([]runFile, error) {
	if len(state) == 0 {
		return nil, nil
	}
	end := len(state) - 4
	if end < 1 || crc32.Checksum(state[:end], castagnoli) != binary.LittleEndian.Uint32(state[end:]) {
		return nil, fmt.Errorf("%w: its list of files fails the checksum", ErrDamaged)
	}
	if state[0] != stateVersion {
		return nil, fmt.Errorf("keytable: a newer release wrote this table, in format %d", state[0])
	}
	var files []runFile
	for d := (decoder{rest: state[1:end]}); len(d.rest) > 0; {
		f := runFile{id: d.id(), size: d.number()}
		if d.failed || f.size == 0 || slices.ContainsFunc(files, func(other runFile) bool { return other.id == f.id }) {
			return nil, fmt.Errorf("%w: its list of files is malformed", ErrDamaged)
		}
		files = append(files, f)
	}
	return files, nil
}

// Files returns the names, within the table's directory, of the files that a state needs. The files never change, and no
// other file ever has one of these names.
func Files(state []byte) ([]string, error) {
	files, err := decodeState(state)
	var names []string
	for _, f := range files {
		names = append(names, f.base())
	}
	return names, err
}

func appendNumbers(b []byte, numbers ...int) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

func appendBytes(b, value []byte) []byte { return append(appendNumbers(b, len(value)), value...) }

// decoder reads what appendNumbers and appendBytes wrote.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) number() int {
	const limit = 1 << 48 // keeps sums and products of offsets from overflowing
	value, n := binary.Uvarint(d.rest)
	if n <= 0 || value > limit {
		d.failed = true
		return 0
	}
	d.rest = d.rest[n:]
	return int(value)
}

func (d *decoder) take(n int) []byte {
	if n > len(d.rest) {
		d.failed = true
		return nil
	}
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

func (d *decoder) bytes() []byte { return d.take(d.number()) }

func (d *decoder) id() uint64 {
	if b := d.take(8); b != nil {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}
