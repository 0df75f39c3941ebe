package history

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"slices"
)

const (
	// Dir is the directory of the file within a store.
	Dir      = "history"
	fileName = "series"
	magic    = "WMQH\x00\x00\x00\x01"

	pageSize   = 4096
	headerSize = 20
	entrySize  = 320
	cellSize   = 40
	maxName    = 255

	blockSeries = 100
	entryPages  = 8
	blockRows   = 90 + 300 + 180
	blockSize   = (entryPages + blockRows) * pageSize
)

// A ring is the rows of one length of step. It holds more than it shows, so that yesterday is whole until midnight.
type ring struct{ stepMs, shownMs, firstRow, rows int64 }

var rings = [...]ring{
	{stepMs: minuteMs, shownMs: hourMs, firstRow: 0, rows: 90},
	{stepMs: 10 * minuteMs, shownMs: dayMs, firstRow: 90, rows: 300},
	{stepMs: hourMs, shownMs: 7 * dayMs, firstRow: 390, rows: 180},
}

func blockAt(block int) int64 { return pageSize + int64(block)*blockSize }

func entryAt(slot int) int64 { return blockAt(slot/blockSeries) + int64(slot%blockSeries)*entrySize }

// cellAt returns the position of a slot's cell for the step with a number.
func (r ring) cellAt(slot int, step int64) int64 {
	row := entryPages + r.firstRow + step%r.rows
	return blockAt(slot/blockSeries) + row*pageSize + int64(slot%blockSeries)*cellSize
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// seal ends b with the checksum of the rest.
func seal(b []byte) {
	end := len(b) - 4
	binary.BigEndian.PutUint32(b[end:], crc32.Checksum(b[:end], castagnoli))
}

func sealed(b []byte) bool {
	end := len(b) - 4
	return binary.BigEndian.Uint32(b[end:]) == crc32.Checksum(b[:end], castagnoli)
}

func unwritten(b []byte) bool { return !slices.ContainsFunc(b, func(c byte) bool { return c != 0 }) }

func encodeHeader(lostMs int64) []byte {
	b := make([]byte, headerSize)
	copy(b, magic)
	binary.BigEndian.PutUint64(b[8:], uint64(lostMs))
	seal(b)
	return b
}

func decodeHeader(b []byte) (lostMs int64, ok bool) {
	return int64(binary.BigEndian.Uint64(b[8:])), string(b[:8]) == magic && sealed(b)
}

// An entry says whose a slot is. That of a free slot has no Key.
type entry struct {
	Key
	owner   uint16 // tells the series' cells from those of the slot's former series
	knownMs int64  // from then on, a step without a cell means zeros
	sinceMs int64  // see Values
}

func (e *entry) encode() []byte {
	b := make([]byte, entrySize)
	b[0], b[1] = byte(e.Kind), byte(len(e.Name))
	binary.BigEndian.PutUint16(b[2:], e.owner)
	binary.BigEndian.PutUint64(b[4:], uint64(e.knownMs))
	binary.BigEndian.PutUint64(b[12:], uint64(e.sinceMs))
	copy(b[20:], e.Name)
	seal(b)
	return b
}

// decodeEntry returns a free entry for bytes that are unwritten or damaged.
func decodeEntry(b []byte) (e entry, whole bool) {
	if !sealed(b) {
		return e, unwritten(b)
	}
	return entry{
		Key: Key{Kind(b[0]), string(b[20 : 20+int(b[1])])}, owner: binary.BigEndian.Uint16(b[2:]),
		knownMs: int64(binary.BigEndian.Uint64(b[4:])), sinceMs: int64(binary.BigEndian.Uint64(b[12:])),
	}, true
}

// The figures of a cell. The first three are sums over its samples, the others their maxima.
const (
	observedMs = iota
	messagesIn
	messagesOut
	lag
	pending
	lateMs
	diskBytes
	figures
)

// maxFigure keeps sums over brokers within an int64.
const maxFigure = 1 << 52

// A cell is one step of one series.
type cell struct {
	step      uint32
	owner     uint16
	diskShare uint16 // in ten thousandths
	figures   [figures]float32
}

func (c *cell) encode(b []byte) {
	binary.BigEndian.PutUint32(b, c.step)
	binary.BigEndian.PutUint16(b[4:], c.owner)
	binary.BigEndian.PutUint16(b[6:], c.diskShare)
	for i, f := range c.figures {
		binary.BigEndian.PutUint32(b[8+4*i:], math.Float32bits(min(f, maxFigure)))
	}
	seal(b)
}

// decodeCell returns an owner's cell for a step. It is empty if b holds another, or is not whole.
func decodeCell(b []byte, step int64, owner uint16) (_ cell, whole bool) {
	empty := cell{step: uint32(step), owner: owner}
	if !sealed(b) {
		return empty, unwritten(b)
	}
	c := cell{step: binary.BigEndian.Uint32(b), owner: binary.BigEndian.Uint16(b[4:])}
	if c != empty {
		return empty, true
	}
	c.diskShare = min(binary.BigEndian.Uint16(b[6:]), 10_000)
	for i := range c.figures {
		c.figures[i] = math.Float32frombits(binary.BigEndian.Uint32(b[8+4*i:]))
		if inRange := c.figures[i] >= 0 && c.figures[i] <= maxFigure; !inRange {
			return empty, false
		}
	}
	return c, true
}

// add merges the ms of a sample's spanMs that fall into the cell's step.
func (c *cell) add(v *Values, ms, spanMs int64) {
	share := float64(ms) / float64(spanMs)
	c.figures[observedMs] += float32(ms)
	c.figures[messagesIn] += float32(share * float64(max(0, v.In)))
	c.figures[messagesOut] += float32(share * float64(max(0, v.Out)))
	for i, n := range [...]int64{v.Lag, v.Pending, v.LateMs, v.DiskBytes} {
		c.figures[lag+i] = max(c.figures[lag+i], float32(n))
	}
	c.diskShare = max(c.diskShare, uint16(math.Round(v.DiskRatio*10_000)))
}

// point returns the cell's figures for a step of which the broker has observed some ms.
func (c *cell) point(ms float32) Point {
	rate := func(messages float32) float64 { return math.Round(float64(messages)*1e9/float64(ms)) / 1e6 }
	return Point{
		In: rate(c.figures[messagesIn]), Out: rate(c.figures[messagesOut]), Lag: int64(c.figures[lag]), Pending: int64(c.figures[pending]),
		LateMs: int64(c.figures[lateMs]), DiskBytes: int64(c.figures[diskBytes]), DiskRatio: float64(c.diskShare) / 10_000,
	}
}
