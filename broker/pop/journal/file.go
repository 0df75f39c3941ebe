package journal

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"

	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/store/region"
)

const (
	magic      = "WMQPOPJ1"
	headerSize = 64
	recordHead = 7
	// maxPayload is the largest payload of a record, bytes.
	maxPayload = 1<<16 - 1
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// file is one file of the journal. The journal's lock guards end.
type file struct {
	number uint32
	region region.Region
	b      []byte
	end    int   // of its records
	base   int64 // journal-wide offset of its first byte
	synced int   // end of the synced records; guarded by Journal.syncMu
	crc    uint32
}

func nameOf(dir string, number uint32) string { return fmt.Sprintf("%s/%010d", dir, number) }

func numberOf(name string) (number uint32, ok bool) {
	if len(name) != 10 {
		return 0, false
	}
	n, err := strconv.ParseUint(name, 10, 32)
	return uint32(n), err == nil && n > 0
}

type header struct {
	number, oldest uint32
	before         uint32 // end of the previous file
	durable        position
	epoch          uint64
	watermark      int64
}

// position is an offset in a journal file.
type position struct{ file, at uint32 }

func (p position) before(q position) bool {
	return p.file < q.file || (p.file == q.file && p.at < q.at)
}

func (h *header) write(b []byte) (err error) {
	defer pagefault.Arm().Catch(&err)
	copy(b, magic)
	binary.BigEndian.PutUint32(b[8:], h.number)
	binary.BigEndian.PutUint32(b[12:], h.oldest)
	binary.BigEndian.PutUint32(b[16:], h.before)
	binary.BigEndian.PutUint32(b[20:], h.durable.file)
	binary.BigEndian.PutUint32(b[24:], h.durable.at)
	binary.BigEndian.PutUint64(b[28:], h.epoch)
	binary.BigEndian.PutUint64(b[36:], uint64(h.watermark))
	clear(b[44:60])
	binary.BigEndian.PutUint32(b[60:], crc32.Checksum(b[:60], castagnoli))
	return nil
}

// readHeader parses a file's header and reports whether it is valid.
func readHeader(b []byte) (h header, ok bool) {
	if len(b) < headerSize || string(b[:8]) != magic || binary.BigEndian.Uint32(b[60:]) != crc32.Checksum(b[:60], castagnoli) {
		return header{}, false
	}
	return header{
		number: binary.BigEndian.Uint32(b[8:]), oldest: binary.BigEndian.Uint32(b[12:]), before: binary.BigEndian.Uint32(b[16:]),
		durable: position{binary.BigEndian.Uint32(b[20:]), binary.BigEndian.Uint32(b[24:])},
		epoch:   binary.BigEndian.Uint64(b[28:]), watermark: int64(binary.BigEndian.Uint64(b[36:])),
	}, true
}

// seed returns the initial CRC of a file's records.
func seed(number uint32) uint32 {
	var b [4]byte
	binary.BigEndian.PutUint32(b[:], number)
	return crc32.Checksum(b[:], castagnoli)
}

// checksum returns the CRC of the record at offset at. b is the record without its CRC.
func checksum(seed uint32, at int, b []byte) uint32 {
	return crc32.Update(seed^uint32(at)*0x9E3779B1, castagnoli, b)
}

// fits reports whether the file has room for a payload of n bytes.
func (f *file) fits(n int) bool { return f.end+recordHead+n <= len(f.b) }

// write appends a record that fits.
func (f *file) write(kind byte, payload []byte) (err error) {
	defer pagefault.Arm().Catch(&err)
	b := f.b[f.end:]
	binary.BigEndian.PutUint16(b[4:], uint16(len(payload)))
	b[6] = kind
	copy(b[recordHead:], payload)
	// The CRC is written last, so a record that a kill interrupts is invalid.
	binary.BigEndian.PutUint32(b, checksum(f.crc, f.end, b[4:recordHead+len(payload)]))
	f.end += recordHead + len(payload)
	return nil
}

// read returns the record at an offset and reports whether it is valid.
func (f *file) read(at int) (kind byte, payload []byte, next int, ok bool) {
	if at+recordHead > len(f.b) || f.b[at+6] == 0 {
		return 0, nil, at, false
	}
	next = at + recordHead + int(binary.BigEndian.Uint16(f.b[at+4:]))
	if next > len(f.b) || binary.BigEndian.Uint32(f.b[at:]) != checksum(f.crc, at, f.b[at+4:next]) {
		return 0, nil, at, false
	}
	return f.b[at+6], f.b[at+recordHead : next], next, true
}

// maxCorrected is the largest payload that correct tries, because the effort grows with its square.
const maxCorrected = 4096

// correct repairs the record at an offset if one bit is wrong, and reports success. The repair also saves later records,
// because only one record declares each subject.
func (f *file) correct(at, limit int) bool {
	if at+recordHead > limit || binary.BigEndian.Uint32(f.b[at:]) == 0 {
		return false
	}
	b := slices.Clone(f.b[at:min(limit, at+recordHead+maxCorrected)])
	length := func() int { return recordHead + int(binary.BigEndian.Uint16(b[4:])) }
	tried := length()
	if tried > len(b) {
		tried = recordHead
	}
	for bit := range 8 * tried {
		b[bit/8] ^= 1 << (bit % 8)
		if n := length(); n <= len(b) && b[6] != 0 && binary.BigEndian.Uint32(b) == checksum(f.crc, at, b[4:n]) {
			f.b[at+bit/8] = b[bit/8]
			return true
		}
		b[bit/8] ^= 1 << (bit % 8)
	}
	return false
}

// unused is the step in which resume passes zeros. Each start reads the unused rest of the last file.
var unused [512]byte

// resume returns the offset of the next valid record after at, or limit.
func (f *file) resume(at, limit int) int {
	for at++; at+recordHead <= limit; at++ {
		if kindAt := at + 6; kindAt%len(unused) == 0 && bytes.HasPrefix(f.b[kindAt:], unused[:]) {
			at += len(unused) - 1
			continue
		}
		if _, _, _, ok := f.read(at); ok {
			return at
		}
	}
	return limit
}
