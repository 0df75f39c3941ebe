package message

import "encoding/binary"

// Outline is the part of a View that readers of the whole log need. It costs half as much to parse.
type Outline struct {
	Size            int32
	SysFlag         int32
	CommitLogOffset int64
	StoreTimestamp  int64
	Topic           []byte
	Properties      []byte
}

// Parse reads the record at the start of b in place. It returns false where View.Parse fails.
func (o *Outline) Parse(b []byte) bool {
	if len(b) < offBornHost {
		return false
	}
	be := binary.BigEndian
	size, magic := int(int32(be.Uint32(b[offSize:]))), be.Uint32(b[offMagic:])
	if (magic != MagicV1 && magic != MagicV2) || size < offBornHost || size > len(b) {
		return false
	}
	o.Size, o.SysFlag = int32(size), int32(be.Uint32(b[offSysFlag:]))
	o.CommitLogOffset = int64(be.Uint64(b[offCommitLogOffset:]))
	_, topicAt, propsAt, ok := locate(b[:size])
	if ok {
		o.StoreTimestamp = int64(be.Uint64(b[offStoreTimestamp(o.SysFlag):]))
		o.Topic, o.Properties = b[topicAt:propsAt-2:propsAt-2], b[propsAt:size:size]
	}
	return ok
}
