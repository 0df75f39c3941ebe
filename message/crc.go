package message

import (
	"encoding/binary"
	"hash/crc32"
)

// crcMask keeps a body's CRC positive, as Java's int needs it.
const crcMask = 0x7FFFFFFF

// shortBody is the length from which hash/crc32 uses the processor's instructions. Below it, that package takes the
// last word byte by byte.
const shortBody = 64

// crcAfter[n][b] is the CRC of the byte b followed by n zeros.
var crcAfter = func() (t [8]crc32.Table) {
	t[0] = *crc32.IEEETable
	for n := 1; n < len(t); n++ {
		for b, crc := range t[n-1] {
			t[n][b] = t[0][byte(crc)] ^ crc>>8
		}
	}
	return t
}()

func bodyCRC(body []byte) uint32 {
	if len(body) >= shortBody {
		return crc32.ChecksumIEEE(body) & crcMask
	}
	crc, t := ^uint32(0), &crcAfter
	for ; len(body) >= 8; body = body[8:] {
		w := binary.LittleEndian.Uint64(body) ^ uint64(crc)
		crc = t[7][byte(w)] ^ t[6][byte(w>>8)] ^ t[5][byte(w>>16)] ^ t[4][byte(w>>24)] ^
			t[3][byte(w>>32)] ^ t[2][byte(w>>40)] ^ t[1][byte(w>>48)] ^ t[0][w>>56]
	}
	for _, b := range body {
		crc = t[0][byte(crc)^b] ^ crc>>8
	}
	return ^crc & crcMask
}
