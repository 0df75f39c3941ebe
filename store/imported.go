package store

import (
	"bytes"

	"github.com/wheelmq/wheelmq/message"
)

// ImportDir holds a store while wheelmq store import writes it. A directory that has it is no store yet.
const ImportDir = "unfinished-import"

const (
	// DLedgerHeader is the size of the header before each record of a DLedger log, bytes.
	DLedgerHeader = 48
	// Padding ends a property, so readers skip any number of it. An import extends the properties of each record with
	// it over the next DLedgerHeader.
	Padding = "\x02"
)

var paddedHeader = bytes.Repeat([]byte(Padding), DLedgerHeader)

// movedTo returns where the record is that was at a log offset. An import moves the first record of each DLedger file
// over its own header, and its old ID stays valid.
func movedTo(f *file, offset int64) int64 {
	if offset != f.start+DLedgerHeader {
		return offset
	}
	var first message.Outline
	if first.Parse(f.b) && bytes.HasSuffix(first.Properties, paddedHeader) {
		return f.start
	}
	return offset
}
