package message

import (
	"encoding/binary"
	"fmt"
)

// MaxBatchMessages is more than fit into 4 MiB when each has its unique key.
const MaxBatchMessages = 100_000

// BatchItem is one message of a batch body. Its slices alias the body.
type BatchItem struct {
	Flag       int32
	Body       []byte
	Properties []byte
}

// NextInBatch cuts the first message off the body of a batch send (code 320): total size i4, magic i4, CRC i4, flag i4,
// body length i4, body, properties length i2, properties. Like RocketMQ, it ignores the first three fields. EMQX's
// client writes a total size that is 4 too small.
func NextInBatch(body []byte) (item BatchItem, rest []byte, err error) {
	const bodyAt = 20
	be := binary.BigEndian
	if len(body) >= bodyAt+2 {
		if n := int(int32(be.Uint32(body[16:]))); n >= 0 && n <= len(body)-bodyAt-2 {
			at := bodyAt + n
			if end := at + 2 + int(be.Uint16(body[at:])); end <= len(body) {
				return BatchItem{int32(be.Uint32(body[12:])), body[bodyAt:at:at], body[at+2 : end : end]}, body[end:], nil
			}
		}
	}
	return BatchItem{}, nil, fmt.Errorf("%w: a batch item does not fit the remaining %d bytes", ErrMalformed, len(body))
}

// SameBatch reports whether two records differ only in what a BatchItem holds.
func SameBatch(a, b *Record) bool {
	return a.Topic == b.Topic && a.QueueID == b.QueueID && a.SysFlag == b.SysFlag &&
		a.BornTimestamp == b.BornTimestamp && a.BornHost == b.BornHost && a.StoreHost == b.StoreHost &&
		a.ReconsumeTimes == b.ReconsumeTimes && a.PreparedTransactionOffset == b.PreparedTransactionOffset
}

// EncodeBatch is Encode for records of the SameBatch and store timestamp, whose Size is set. It lays out what they
// share once.
func EncodeBatch(dst []byte, recs []Record) {
	var h Header
	h.PrepareBatch(recs)
	h.EncodeBatch(dst, recs)
}

// PrepareBatch is Prepare for the first record of a batch. It sets BodyCRC in the others.
func (h *Header) PrepareBatch(recs []Record) {
	h.Prepare(&recs[0])
	for i := 1; i < len(recs); i++ {
		recs[i].BodyCRC = bodyCRC(recs[i].Body)
	}
}

// EncodeBatch is the function [EncodeBatch] for the records that h was prepared for.
func (h *Header) EncodeBatch(dst []byte, recs []Record) {
	be, first := binary.BigEndian, &recs[0]
	size, magic := h.encodeWithoutMagic(dst, first)
	shared := h.length
	head, topic := dst[:shared], dst[shared+4+len(first.Body):size-len(first.Properties)-2]
	if first.Checksum {
		size = appendChecksum(dst[:size], first.Properties, magic)
	}
	for i := 1; i < len(recs); i++ {
		r := &recs[i]
		b := append(dst[size:size:size+int(r.Size)], head...)
		own := (*[offSysFlag]byte)(b)
		be.PutUint32(own[offSize:], uint32(r.Size))
		be.PutUint32(own[offMagic:], magic)
		be.PutUint32(own[offFlag:], uint32(r.Flag))
		be.PutUint64(own[offQueueOffset:], uint64(r.QueueOffset))
		be.PutUint64(own[offCommitLogOffset:], uint64(r.CommitLogOffset))
		b = append(appendBody(b, r.Body), topic...)
		b = appendProperties(b, r.Properties)
		be.PutUint32(own[offBodyCRC:], r.BodyCRC)
		if r.Checksum {
			appendChecksum(b, r.Properties, magic)
		}
		size += int(r.Size)
	}
	be.PutUint32(head[offMagic:], magic)
}
