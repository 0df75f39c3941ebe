package store

import (
	"bytes"
	"encoding/binary"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/message"
)

// recovery is one pass over the log's tail.
type recovery struct {
	s *Store
	// durable is the offset below which the log and the queues were synced. An unreadable record there is damage, not
	// the end.
	durable int64
	// dispatch is the offset from which records need new units.
	dispatch int64
	// rebuild means that any unit may be missing or wrong.
	rebuild bool
	// seen holds, during a rebuild, the offset after each queue's last scanned record.
	seen    map[*ConsumeQueue]int64
	damaged []span
	records int
	// ends holds, for a RocketMQ store only, the log offset after each queue's last record before recovery.
	ends map[*ConsumeQueue]int64
}

// span is the log range [from, to).
type span struct{ from, to int64 }

// recover finds the end of the log, dispatches missing units and truncates everything after the end. It is
// idempotent.
func (s *Store) recover() error {
	clean := s.wasClosed()
	if err := s.dropDeleted(); err != nil {
		return err
	}
	r, start, err := s.planRecovery(clean)
	if err != nil {
		return err
	}
	if err := r.trimQueues(clean); err != nil {
		return err
	}
	end, err := r.scan(start, s.progress.scan(start, s.commitLog.limit()))
	if err != nil {
		return err
	}
	if end < r.durable {
		s.opts.Log.WithFields(logrus.Fields{"end": end, "durable": r.durable}).
			Error("the end of the CommitLog is missing, the records there are lost")
	}
	if !clean || r.records > 0 {
		s.opts.Log.WithFields(logrus.Fields{"from": start, "end": end, "records": r.records, "clean": clean}).
			Info("recovered the CommitLog")
	}
	if !clean || end != r.durable {
		if err := s.commitLog.cut(end, s.commitLog.limit()); err != nil {
			return err
		}
	}
	if err := r.endAt(end); err != nil {
		return err
	}
	// The checkpoint covers the files before the one that holds r.durable.
	s.commitLog.flushed.Store(min(end, max(start, s.commitLog.fileStart(r.durable))))
	return s.commitLog.sync(end)
}

// endAt makes end the end of the log and trims the queues to it.
func (r *recovery) endAt(end int64) error {
	r.s.commitLog.end.Store(end)
	for key, at := range r.s.meta.Deleted {
		// New records must not count as deleted.
		r.s.meta.Deleted[key] = min(at, end)
	}
	return r.cutQueues(end)
}

// dropDeleted removes the queues of deleted topics that a power cut left or brought back.
func (s *Store) dropDeleted() error {
	for _, q := range s.queues.all() {
		at := s.meta.Deleted.Below(q.topic, q.queueID)
		if at == 0 {
			continue
		}
		if u, ok := q.Unit(q.Min()); !ok || u.CommitLogOffset < at {
			if err := q.reset(); err != nil {
				return err
			}
		}
	}
	return nil
}

// planRecovery returns where the scan starts: at the checkpoint's file, or at the start of the log if the checkpoint
// is missing or the queue totals differ.
func (s *Store) planRecovery(clean bool) (*recovery, int64, error) {
	foreign, err := s.writtenByRocketMQ()
	if err != nil {
		return nil, 0, err
	}
	if foreign {
		if r, start, err := s.planRocketMQ(clean); r != nil || err != nil {
			return r, start, err
		}
	}
	r := &recovery{s: s, durable: s.meta.End, seen: make(map[*ConsumeQueue]int64)}
	if limit := s.commitLog.limit(); s.meta.End == 0 {
		if r.durable = s.checkpointOffset(); r.durable < 0 || r.durable > limit {
			r.durable = 0
		}
	} else if s.meta.End > limit {
		s.opts.Log.WithFields(logrus.Fields{"end": limit, "durable": s.meta.End}).
			Error("the last files of the CommitLog are missing, the records there are lost")
		r.durable = limit
	}
	if foreign && r.durable == 0 {
		if r.durable, err = s.rocketMQDurable(); err != nil {
			return nil, 0, err
		}
	}
	f := s.commitLog.file(max(r.durable-1, 0))
	if f != nil && r.durable == s.meta.End && s.meta.Units >= 0 {
		found, err := s.countBelow(r.durable)
		if err != nil {
			return nil, 0, err
		}
		if s.meta.complete(found) {
			r.dispatch = r.durable
			return r, f.start, nil
		}
		s.opts.Log.WithFields(logrus.Fields{"found": found, "want": s.meta.queueTotals}).
			Warn("the ConsumeQueues are not complete, they are rebuilt from the CommitLog")
	}
	r.rebuild = true
	return r, s.commitLog.min(), nil
}

// countBelow is countDurable for freshly loaded queues.
func (s *Store) countBelow(end int64) (c queueTotals, err error) {
	all := s.queues.all()
	s.progress.begin(stepCount, int64(len(all)))
	for i, q := range all {
		s.progress.update(int64(i))
		n, err := q.below(q.Max(), end)
		if err != nil {
			return c, err
		}
		c.add(q, n)
	}
	return c, nil
}

// trimQueues drops the units past the checkpoint, because a power cut may have lost their records.
func (r *recovery) trimQueues(clean bool) error {
	if r.rebuild || r.ends != nil {
		return nil
	}
	all := r.s.queues.all()
	r.s.progress.begin(stepTrim, int64(len(all)))
	for i, q := range all {
		r.s.progress.update(int64(i))
		n, err := q.below(q.Max(), r.durable)
		if err != nil {
			return err
		}
		if clean && n == q.Max() {
			continue
		}
		if err := r.truncate(q, n); err != nil {
			return err
		}
	}
	return nil
}

// scan reads records from start on, dispatches them and returns where they end.
func (r *recovery) scan(start int64, progress *scanProgress) (end int64, err error) {
	for at := start; ; {
		f := r.s.commitLog.file(at)
		if f == nil {
			return at, nil
		}
		if err := f.hold(); err != nil {
			return at, err
		}
		next, more, err := r.scanFile(f, at, progress)
		f.drop()
		if err != nil || !more {
			return next, err
		}
		at = next
	}
}

// scanFile scans one file from at. It returns the offset to continue from if more is true, or else the end of the
// log.
func (r *recovery) scanFile(f *file, at int64, progress *scanProgress) (next int64, more bool, err error) {
	for at < f.start+f.size {
		progress.reached(at)
		b := f.b[at-f.start:]
		if IsBlank(b) {
			break
		}
		v, bad := recordAt(b, at)
		if bad || at >= r.durable && r.ends == nil && torn(&v, at-f.start) {
			next, found, err := r.resume(at)
			if err != nil || !found {
				return at, false, err
			}
			r.s.opts.Log.WithFields(logrus.Fields{"from": at, "to": next}).
				Error("the CommitLog is damaged, the records there are lost")
			r.damaged = append(r.damaged, span{at, next})
			return next, true, nil
		}
		if at >= r.dispatch {
			r.records++
			err = r.redispatch(&v)
		} else {
			err = r.verifyUnit(&v)
		}
		if err != nil {
			return at, false, err
		}
		r.s.lastStamp = max(r.s.lastStamp, v.StoreTimestamp)
		r.s.lastRecord.Store(at)
		at += int64(v.Size)
	}
	return f.start + f.size, true, nil
}

func recordAt(b []byte, at int64) (v message.View, bad bool) {
	v, err := message.ParseVerify(b)
	return v, err != nil || v.CommitLogOffset != at
}

// sector is the unit that a disk writes atomically.
const sector = 512

// torn reports whether a record's properties, which have no CRC, contain an unwritten sector. Such a sector is zero,
// and Put refuses zeros in properties. RocketMQ allows them, so its stores skip this check.
func torn(v *message.View, at int64) bool {
	end := at + int64(v.Size)
	from := end - int64(len(v.Properties))
	for s := (from + sector - 1) / sector * sector; s < end; s += sector {
		lost := v.Properties[s-from : min(s+sector, end)-from]
		if bytes.Equal(lost, zeros[:len(lost)]) {
			return true
		}
	}
	return false
}

// resume finds the next valid record after damage. It stops at the checkpoint; beyond it an invalid record is the
// torn end.
func (r *recovery) resume(at int64) (next int64, found bool, err error) {
	for at++; at < r.durable; {
		f := r.s.commitLog.file(at)
		if f == nil {
			return 0, false, nil
		}
		if err := f.hold(); err != nil {
			return 0, false, err
		}
		next, found := resumeIn(f, at, r.durable)
		f.drop()
		if found {
			return next, true, nil
		}
		at = f.start + f.size
	}
	return 0, false, nil
}

// resumeIn finds the next valid record or the end marker in one file.
func resumeIn(f *file, at, durable int64) (next int64, found bool) {
	for ; at < min(durable, f.start+f.size-message.BlankLength); at++ {
		b := f.b[at-f.start:]
		if IsBlank(b) {
			return at, true
		}
		if m := binary.BigEndian.Uint32(b[4:]); m != message.MagicV1 && m != message.MagicV2 {
			continue
		}
		if _, bad := recordAt(b, at); !bad {
			return at, true
		}
	}
	return 0, false
}
