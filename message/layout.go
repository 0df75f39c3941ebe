package message

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"

	"github.com/wheelmq/wheelmq/internal/model/recordcrc"
)

// Magic codes of the CommitLog.
const (
	MagicV1    uint32 = 0xDAA320A7
	MagicV2    uint32 = 0xDAA320AB // the topic's length takes two bytes
	MagicBlank uint32 = 0xCBD43194 // the rest of the file is unused
)

// Limits of the layout, bytes.
const (
	MaxPropertiesLength = 32_767
	MaxTopicLength      = 127 // of a v1 record
	// BlankLength is the minimum free space at the end of a log file.
	BlankLength = 8
)

// Offsets of a record's fixed fields, the same in both versions.
const (
	offSize            = 0
	offMagic           = 4
	offBodyCRC         = 8
	offQueueID         = 12
	offFlag            = 16
	offQueueOffset     = 20
	offCommitLogOffset = 28
	offSysFlag         = 36
	offBornTimestamp   = 40
	offBornHost        = 48
)

// ErrMalformed is wrapped by every error of Parse.
var ErrMalformed = errors.New("malformed record")

// EncodedLen returns the size of the record's layout, bytes.
func EncodedLen(r *Record) int {
	extra := 1 // the topic's length
	if len(r.Topic) > MaxTopicLength {
		extra = 2
	}
	if r.Checksum {
		extra += recordcrc.Room(r.Properties)
	}
	return offBornHost + hostLen(r.BornHost) + 8 + hostLen(r.StoreHost) + 4 + 8 +
		4 + len(r.Body) + extra + len(r.Topic) + 2 + len(r.Properties)
}

// Begins reports whether b starts with the header of a record with the given size and log offset.
func Begins(b []byte, commitLogOffset int64, size int32) bool {
	return len(b) >= offSysFlag && int32(binary.BigEndian.Uint32(b)) == size &&
		int64(binary.BigEndian.Uint64(b[offCommitLogOffset:])) == commitLogOffset
}

// Encode lays the record out at the start of dst, which holds EncodedLen bytes, and
// returns that length. The address family bits of SysFlag follow the hosts.
//
// Layout (big-endian): size i4, magic i4, body CRC i4, queueId i4, flag i4, queueOffset i8,
// commitLogOffset i8, sysFlag i4, bornTimestamp i8, bornHost 4|16+4, storeTimestamp i8,
// storeHost 4|16+4, reconsumeTimes i4, preparedTransactionOffset i8, body length i4, body,
// topic length 1 (v1) or 2 (v2), topic, properties length i2, properties.
//
// It writes the magic last. Properties may have no CRC, so a killed process must not leave a valid start without them.
func Encode(dst []byte, r *Record) int {
	var h Header
	h.Prepare(r)
	return h.Encode(dst, r)
}

// CopyRecords copies encoded records into the log. Like Encode it writes the first magic last.
func CopyRecords(dst, src []byte) {
	copy(dst[offBodyCRC:], src[offBodyCRC:])
	copy(dst, src[:offMagic])
	copy(dst[offMagic:], src[offMagic:offBodyCRC])
}

func appendBody(b, body []byte) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(body))), body...)
}

func appendProperties(b, props []byte) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(props))), props...)
}

// Patch writes the fields that are assigned under the append lock into an encoded record: the queue offset, the log
// offset and the store timestamp. It does not update a checksum.
func Patch(b []byte, queueOffset, commitLogOffset, storeTimestamp int64) {
	be := binary.BigEndian
	be.PutUint64(b[offQueueOffset:], uint64(queueOffset))
	be.PutUint64(b[offCommitLogOffset:], uint64(commitLogOffset))
	be.PutUint64(b[offStoreTimestamp(int32(be.Uint32(b[offSysFlag:]))):], uint64(storeTimestamp))
}

// Parse reads the record at the start of b in place and checks that its lengths agree.
// The body's CRC is not checked; see ParseVerify.
func Parse(b []byte) (v View, err error) {
	if err := v.Parse(b); err != nil {
		return View{}, err
	}
	return v, nil
}

// Parse is the function Parse without a copy of the view. After an error v is undefined.
func (v *View) Parse(b []byte) error {
	if len(b) < offBornHost {
		return fmt.Errorf("%w: %d bytes are too few for a header", ErrMalformed, len(b))
	}
	be := binary.BigEndian
	size := int(int32(be.Uint32(b[offSize:])))
	magic := be.Uint32(b[offMagic:])
	if magic != MagicV1 && magic != MagicV2 {
		return fmt.Errorf("%w: magic %#x", ErrMalformed, magic)
	}
	if size < offBornHost || size > len(b) {
		return fmt.Errorf("%w: size %d of %d bytes", ErrMalformed, size, len(b))
	}
	b = b[:size]
	v.Size = int32(size)
	v.BodyCRC = be.Uint32(b[offBodyCRC:])
	v.QueueID = int32(be.Uint32(b[offQueueID:]))
	v.Flag = int32(be.Uint32(b[offFlag:]))
	v.QueueOffset = int64(be.Uint64(b[offQueueOffset:]))
	v.CommitLogOffset = int64(be.Uint64(b[offCommitLogOffset:]))
	v.SysFlag = int32(be.Uint32(b[offSysFlag:]))
	v.BornTimestamp = int64(be.Uint64(b[offBornTimestamp:]))

	bodyAt, topicAt, propsAt, ok := locate(b)
	if !ok {
		return fmt.Errorf("%w: its field lengths do not add up to %d", ErrMalformed, size)
	}
	at := offBornHost + getHost(&v.BornHost, b[offBornHost:], v.SysFlag&SysFlagBornHostV6 != 0)
	v.StoreTimestamp = int64(be.Uint64(b[at:]))
	getHost(&v.StoreHost, b[at+8:], v.SysFlag&SysFlagStoreHostV6 != 0)
	last := (*[16]byte)(b[bodyAt-16:])
	v.ReconsumeTimes = int32(be.Uint32(last[:]))
	v.PreparedTransactionOffset = int64(be.Uint64(last[4:]))
	bodyEnd := bodyAt + int(be.Uint32(last[12:]))
	v.Body = b[bodyAt:bodyEnd:bodyEnd]
	v.Topic = b[topicAt : propsAt-2 : propsAt-2]
	v.Properties = b[propsAt:size:size]
	return nil
}

// locate returns the starts of a record's body, topic and properties, and whether their lengths add up to len(b).
func locate(b []byte) (bodyAt, topicAt, propsAt int, ok bool) {
	be := binary.BigEndian
	bodyAt = offBornHost + fixedBehindHost(int32(be.Uint32(b[offSysFlag:]))) + 4
	if bodyAt > len(b) {
		return 0, 0, 0, false
	}
	n := int(int32(be.Uint32(b[bodyAt-4:])))
	if n < 0 || n > len(b)-bodyAt-3 { // the other two lengths take three bytes or more
		return 0, 0, 0, false
	}
	topicAt, n = bodyAt+n+1, int(b[bodyAt+n])
	if be.Uint32(b[offMagic:]) == MagicV2 {
		topicAt, n = topicAt+1, n<<8|int(b[topicAt])
	}
	propsAt = topicAt + n + 2
	return bodyAt, topicAt, propsAt, propsAt <= len(b) && int(be.Uint16(b[propsAt-2:])) == len(b)-propsAt
}

// offStoreTimestamp returns the offset of the field after the born host.
func offStoreTimestamp(sysFlag int32) int {
	if sysFlag&SysFlagBornHostV6 != 0 {
		return offBornHost + 20
	}
	return offBornHost + 8
}

// fixedBehindHost returns the distance from the born host to the body length, in bytes.
func fixedBehindHost(sysFlag int32) int {
	n := 8 + 8 + 8 + 4 + 8
	if sysFlag&SysFlagBornHostV6 != 0 {
		n += 12
	}
	if sysFlag&SysFlagStoreHostV6 != 0 {
		n += 12
	}
	return n
}

// ParseVerify is Parse with a check of the body's CRC.
func ParseVerify(b []byte) (View, error) {
	v, err := Parse(b)
	if err != nil {
		return v, err
	}
	if err := v.Verify(); err != nil {
		return View{}, err
	}
	return v, nil
}

func sysFlagWithHosts(r *Record) int32 {
	flag := r.SysFlag &^ (SysFlagBornHostV6 | SysFlagStoreHostV6)
	if isV6(r.BornHost) {
		flag |= SysFlagBornHostV6
	}
	if isV6(r.StoreHost) {
		flag |= SysFlagStoreHostV6
	}
	return flag
}

func isV6(host netip.AddrPort) bool {
	addr := host.Addr()
	return addr.Is6() && !addr.Is4In6()
}

func hostLen(host netip.AddrPort) int {
	if isV6(host) {
		return 20
	}
	return 8
}

// appendHost appends the address and a four-byte port; the zero AddrPort becomes 0.0.0.0:0.
func appendHost(b []byte, host netip.AddrPort) []byte {
	be, addr := binary.BigEndian, host.Addr().As16()
	if isV6(host) {
		b = append(b, addr[:12]...)
	}
	return be.AppendUint64(b, uint64(be.Uint32(addr[12:]))<<32|uint64(host.Port()))
}

// getHost reads what appendHost wrote and returns its length.
func getHost(host *netip.AddrPort, b []byte, v6 bool) int {
	if v6 {
		*host = netip.AddrPortFrom(netip.AddrFrom16([16]byte(b)), binary.BigEndian.Uint16(b[18:]))
		return 20
	}
	*host = netip.AddrPortFrom(netip.AddrFrom4([4]byte(b)), binary.BigEndian.Uint16(b[6:]))
	return 8
}
