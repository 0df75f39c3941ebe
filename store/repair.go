package store

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store/region"
)

// Repair replaces a damaged range of the log with a replica's records. fetch returns the record at a log offset of a
// log that is known to be a copy of this one.
func (s *Store) Repair(d Damage, fetch func(offset int64) ([]byte, error)) error {
	if d.Size == 0 {
		return errors.New("store: the message's position in the log is unknown until a scrub finds it")
	}
	for at, end := d.Offset, d.Offset+d.Size; at < end; {
		record, err := fetch(at)
		if err != nil {
			return err
		}
		v, bad := recordAt(record, at)
		if bad || s.VerifyFields(&v, record) != nil || at+int64(v.Size) > end {
			return fmt.Errorf("store: the replica has no matching record at log offset %d", at)
		}
		// A replica may have copied damage to the fields that have no CRC.
		if d.Topic != "" && !d.isPlaceOf(&v) {
			return fmt.Errorf("store: the replica's record at log offset %d has a different queue position too", at)
		}
		if err := s.restore(&v, record[:v.Size]); err != nil {
			return err
		}
		if d.Topic != "" {
			break // the size may come from a damaged unit
		}
		at += int64(v.Size)
	}
	s.commitLog.damage.noteRepair(d.covers)
	s.opts.Log.WithField("where", d.String()).Info("repaired corruption from a replica")
	return nil
}

func (d *Damage) isPlaceOf(v *message.View) bool {
	if offset, ok := LightOffset(v, d.Topic); ok {
		return offset == d.QueueOffset
	}
	return d.Topic == string(v.Topic) && d.QueueID == v.QueueID && d.QueueOffset == v.QueueOffset
}

// restore writes a record and its unit over damage.
func (s *Store) restore(v *message.View, record []byte) (err error) {
	s.changeMu.Lock()
	defer s.changeMu.Unlock()
	defer CatchFault(&err)
	if err := s.rewriteLog(v.CommitLogOffset, record); err != nil {
		return err
	}
	s.restoreLight(v)
	q := s.queues.find(v.Topic, v.QueueID)
	if q == nil || !InQueue(v.SysFlag) || v.QueueOffset < q.Min() || v.CommitLogOffset >= s.Published() {
		return nil
	}
	s.flushMu.Lock()
	void := v.CommitLogOffset < s.meta.Deleted.Below(q.topic, q.queueID)
	s.flushMu.Unlock()
	u, listed := q.Unit(v.QueueOffset)
	switch {
	case void, listed && s.leadsTo(q, v.QueueOffset, u):
		return nil
	case listed:
		return q.replace(v.QueueOffset, s.unitOf(v))
	}
	// The queue ended before the record that could not be read.
	s.mu.Lock()
	defer s.mu.Unlock()
	if v.QueueOffset != q.next || q.next != q.Max() {
		return nil
	}
	if err := q.put(v.QueueOffset, s.unitOf(v)); err != nil {
		return err
	}
	q.next = q.Max()
	return nil
}

// rewriteLog durably replaces bytes below the end of the log. Caller holds changeMu.
func (s *Store) rewriteLog(offset int64, b []byte) error {
	if s.closing() {
		return errClosed
	}
	if err := s.Writable(); err != nil {
		return err
	}
	if offset < s.commitLog.min() {
		return s.rewriteCarriedRecord(offset, b)
	}
	f, err := s.commitLog.hold(offset)
	if err != nil {
		return err
	}
	defer f.drop()
	from, to := offset-f.start, offset-f.start+int64(len(b))
	if to > min(f.size, s.LogEnd()-f.start) {
		return fmt.Errorf("store: the log has no room for %d bytes at offset %d", len(b), offset)
	}
	if err := f.region.Reserve(int(from), int(to)); err != nil {
		return err
	}
	defer f.edition.end()
	copy(f.b[from:to], b)
	if s.breakOnError(s.commitLog.syncRange(f, from, to)) {
		return s.Writable()
	}
	return region.MarkModified(f.region) // a backup knows a full file by its time
}

// isDamagedBlank reports whether b, the rest of a log file, begins with an end mark of which one field is intact.
func isDamagedBlank(b []byte) bool {
	if len(b) < message.BlankLength {
		return false
	}
	return binary.BigEndian.Uint32(b[4:]) == message.MagicBlank || int(binary.BigEndian.Uint32(b)) == len(b)
}

// restoreBlank writes the mark that ends a log file again.
func (s *Store) restoreBlank(offset, size int64) error {
	s.changeMu.Lock()
	defer s.changeMu.Unlock()
	blank := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, uint32(size)), message.MagicBlank)
	if err := s.rewriteLog(offset, blank); err != nil {
		return err
	}
	s.commitLog.damage.noteRepair(func(d *Damage) bool { return d.Offset == offset })
	s.opts.Log.WithField("offset", offset).Warn("repaired the corrupt end mark of a CommitLog file")
	return nil
}

// correctUnit replaces a damaged unit with that of its record.
func (s *Store) correctUnit(q *ConsumeQueue, offset int64, u Unit) error {
	if err := q.replace(offset, u); err != nil {
		return err
	}
	s.commitLog.damage.noteRepair(func(d *Damage) bool {
		return d.Topic == q.topic && d.QueueID == q.queueID && d.QueueOffset == offset && (d.Offset != u.CommitLogOffset || d.Size != int64(u.Size))
	})
	s.opts.Log.WithFields(logrus.Fields{"queue": q.dir, "queueOffset": offset}).Warn("repaired a corrupt ConsumeQueue entry")
	return nil
}

// replace overwrites a published unit. It needs no sync: if the change is lost, it is made again.
func (q *ConsumeQueue) replace(offset int64, u Unit) (err error) {
	defer pagefault.Arm().Catch(&err)
	defer q.forgetBookmarks()
	if q.isLight() {
		q.light.replace(offset, u)
		return nil
	}
	q.table.tails.writeMu.Lock()
	defer q.table.tails.writeMu.Unlock()
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.replaceInTail(offset, u) {
		return nil
	}
	f := q.fileOf(offset * UnitSize)
	if q.gone || f == nil {
		return errDeleted
	}
	if err := f.hold(); err != nil {
		return err
	}
	defer f.drop()
	at := offset*UnitSize - f.start
	if err := f.region.Reserve(int(at), int(at+UnitSize)); err != nil {
		return err
	}
	defer f.edition.end()
	encodeUnit(f.b[at:], u)
	return nil
}
