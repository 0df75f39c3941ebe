package message

import "encoding/binary"

// maxHeader is the length of the fields before the body's length, with two IPv6 hosts.
const maxHeader = offBornHost + 20 + 8 + 20 + 4 + 8

// A Header is the encoded start of a record, including the body's CRC. A writer prepares it before it takes the append lock, so
// that only copying is left to do under the lock.
type Header struct {
	encoded [maxHeader]byte
	length  int
}

// Prepare encodes the fields before the body, except those that depend on the record's position or size. The record's properties
// may still change.
func (h *Header) Prepare(r *Record) {
	be, head := binary.BigEndian, &h.encoded
	be.PutUint32(head[offBodyCRC:], bodyCRC(r.Body))
	be.PutUint32(head[offQueueID:], uint32(r.QueueID))
	be.PutUint32(head[offFlag:], uint32(r.Flag))
	be.PutUint32(head[offSysFlag:], uint32(sysFlagWithHosts(r)))
	be.PutUint64(head[offBornTimestamp:], uint64(r.BornTimestamp))
	b := appendHost(head[:offBornHost], r.BornHost)
	b = appendHost(b[:len(b)+8], r.StoreHost) // after the store timestamp
	b = be.AppendUint32(b, uint32(r.ReconsumeTimes))
	h.length = len(be.AppendUint64(b, uint64(r.PreparedTransactionOffset)))
}

// Encode is the function [Encode] for the record that h was prepared for.
func (h *Header) Encode(dst []byte, r *Record) int {
	size, magic := h.encodeWithoutMagic(dst, r)
	if r.Checksum {
		size = appendChecksum(dst[:size:len(dst)], r.Properties, magic)
	}
	binary.BigEndian.PutUint32(dst[offMagic:], magic)
	return size
}

func (h *Header) encodeWithoutMagic(dst []byte, r *Record) (size int, magic uint32) {
	b := append(dst[:0:len(dst)], h.encoded[:h.length]...)
	Patch(b, r.QueueOffset, r.CommitLogOffset, r.StoreTimestamp)
	b = appendBody(b, r.Body)
	magic = MagicV1
	if len(r.Topic) > MaxTopicLength {
		b, magic = append(b, byte(len(r.Topic)>>8)), MagicV2
	}
	b = append(b, byte(len(r.Topic)))
	b = append(b, r.Topic...)
	b = appendProperties(b, r.Properties)
	binary.BigEndian.PutUint32(dst[offSize:len(b):len(dst)], uint32(len(b))) // panics if the appends have left dst
	return len(b), magic
}
