package due

import (
	"encoding/binary"
	"errors"
	"hash/maphash"

	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// TailPollMs is the interval on the wire clock at which a standby reads its Tail.
const TailPollMs = 50

// Tail reads the log of a replica as it grows, so that a standby has seen nearly all copies when it is promoted. It is
// not safe for concurrent use.
type Tail struct {
	Store *store.Store
	// At is the log offset of the next record. Start it at Store.Published, where the start-up Scan ends.
	At int64
}

var errPaused = errors.New("due: the tail is paused")

// Read visits up to limit published records and reports whether more are waiting. The view is valid only during the
// call. An error names a damaged range, which the next call skips.
func (t *Tail) Read(limit int, visit func(*message.View)) (more bool, err error) {
	return t.ReadTo(t.Store.Published(), limit, visit)
}

// Skip moves on to a record if it lies ahead.
func (t *Tail) Skip(to int64) { t.At = max(t.At, to) }

// ReadTo is like Read for the records below end, an earlier value of Store.Published.
func (t *Tail) ReadTo(end int64, limit int, visit func(*message.View)) (more bool, err error) {
	if t.At >= end {
		return false, nil
	}
	switch err = t.scan(end, limit, visit); {
	case err == nil:
		t.At = end
	case errors.Is(err, errPaused):
		err = nil
	default:
		t.skip(end)
	}
	return t.At < end, err
}

func (t *Tail) scan(end int64, limit int, visit func(*message.View)) (err error) {
	defer store.CatchFault(&err)
	return t.Store.Scan(t.At, func(v *message.View) error {
		t.At = min(v.CommitLogOffset, end)
		if t.At == end || limit == 0 {
			return errPaused
		}
		limit--
		visit(v)
		t.At += int64(v.Size)
		return nil
	})
}

// maxDamage is how far a Tail searches for the record after a damaged one, in bytes.
const maxDamage = 8 << 20

// skip moves to the next valid record, or to end.
func (t *Tail) skip(end int64) {
	from := max(t.At+1, t.Store.MinCommitLogOffset())
	t.At = end
	for at := from; at < min(end, from+maxDamage); at++ {
		slice, err := t.Store.Record(at, 0)
		if pagefault.Is(err) {
			return
		}
		if err == nil {
			slice.Release()
			t.At = at
			return
		}
	}
}

// SourceIn returns the log offset of the source of a copy that any WheelMQ master of the store's group has made.
//
// Replicas that began behind a RocketMQ master have different store epochs, and RocketMQ also lets clients forward the
// __WMQ_SRC of an unrelated store. A copy with another epoch therefore counts only if it resembles its source, or if
// the source is older than the log, as that of a far timer may be.
func SourceIn(s *store.Store, v *message.View) (commitLogOffset int64, ok bool) {
	epoch, commitLogOffset, ok := parseSource(v.Properties)
	if !ok || epoch == s.Epoch() || commitLogOffset < s.MinCommitLogOffset() {
		return commitLogOffset, ok
	}
	source, slice, err := s.Read(commitLogOffset, 0)
	if err != nil {
		return 0, false
	}
	defer slice.Release()
	return commitLogOffset, source.BornTimestamp == v.BornTimestamp && source.BornHost == v.BornHost
}

var fingerprintSeed = maphash.MakeSeed()

// Fingerprint hashes what a pending record shares with the copy that RocketMQ makes of it, which names no source.
// A producer's retry may have the fingerprint of the first attempt, so callers count them. The value must not be stored.
func Fingerprint(v *message.View) uint64 {
	var h maphash.Hash
	h.SetSeed(fingerprintSeed)
	var fixed [16]byte
	binary.BigEndian.PutUint64(fixed[:], uint64(v.BornTimestamp))
	binary.BigEndian.PutUint32(fixed[8:], v.BodyCRC)
	binary.BigEndian.PutUint32(fixed[12:], uint32(v.ReconsumeTimes))
	_, _ = h.Write(fixed[:]) // never fails
	for _, name := range [...]string{
		message.PropertyUniqKey, message.PropertyRealTopic, message.PropertyRealQueueID, message.PropertyTimerOutMs,
	} {
		value, _ := message.PropertyGet(v.Properties, name)
		_, _ = h.Write(value)
		_ = h.WriteByte(0)
	}
	return h.Sum64()
}
