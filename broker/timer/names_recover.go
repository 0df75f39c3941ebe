package timer

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/internal/disk/keytable"
	"github.com/wheelmq/wheelmq/internal/model/recordcrc"
	"github.com/wheelmq/wheelmq/message"
	wheel "github.com/wheelmq/wheelmq/store/timer"
)

var errNamesDamaged = fmt.Errorf("%w: the timer key table cannot be read and is being rebuilt", ErrBusy)

// checkTable has the table rebuilt if a merge has met damage. It needs no lock.
func (n *names) checkTable() {
	t := n.table.Load()
	if err := t.rows.Err(); errors.Is(err, keytable.ErrDamaged) {
		_ = t.fail(err)
		n.loop.Wake()
	}
}

// endLeftovers ends the names that a snapshot has in the finished seconds [from, to) of a timeline. Their messages or
// entries were lost to damage. It is called without the lock.
func (n *names) endLeftovers(s nameSnapshot, wall bool, from, to int64) {
	err := s.eachDue(wall, from, to, func(name string) bool {
		n.fetch(name)
		n.state.mu.Lock()
		defer n.state.mu.Unlock()
		t, err := n.get(name)
		if t == nil || t.phase != phaseWaiting {
			return err == nil
		}
		_, changing := n.state.superseding[t.id.CommitLogOffset]
		if !changing && t.id.Second < n.state.timelines.of(t.id.Wall).wheel.LowWatermark() {
			n.end(t)
			n.state.version++
		}
		return true
	})
	if err != nil {
		n.loop.Wake() // the loop rebuilds the table
	}
}

// farNames builds the table from the far records that the commit log no longer has. It needs two rounds, because a
// cancel follows its message.
type farNames struct {
	*env
	table *nameTable
	room  fillThrottle
	found bool
}

func cancelledKey(commitLogOffset int64) []byte {
	return binary.BigEndian.AppendUint64([]byte{rowCancelled}, uint64(commitLogOffset))
}

// note takes an entry in the first round.
func (f *farNames) note(item *wheel.Item, v *message.View) {
	if !isNamed(v.Properties) {
		return
	}
	f.found = true
	if sup, ok := message.SupersedesOf(v.Properties); ok && item.Flags&wheel.CancelRef != 0 {
		f.table.used = true
		f.table.rows.Put(cancelledKey(sup.LogOffset), nil)
		f.room.wait()
	}
}

// index takes an entry in the second round. It gives each name to its latest record that is not cancelled.
func (f *farNames) index(second int64, item *wheel.Item) error {
	if item.Flags != 0 || item.LogOffset >= f.store.MinCommitLogOffset() || f.table.failure() != nil {
		return nil
	}
	err := f.records.withProperties(item.LogOffset, item.Size, item.Record, func(v *message.View) error {
		if !isNamed(v.Properties) {
			return nil
		}
		if _, cancelled, err := f.table.rows.Get(cancelledKey(item.LogOffset), nil); cancelled || err != nil {
			return f.table.fail(err)
		}
		f.room.wait()
		return f.putRecord(f.table, v, second, item.LogOffset)
	})
	if errors.Is(err, recordcrc.ErrMismatch) {
		f.records.countScanError(item.LogOffset, err) // one corrupt record must not fail the whole table
		return nil
	}
	return err
}

// putRecord gives a pending named record its name unless a later one has it. It needs no lock.
func (e *env) putRecord(table *nameTable, v *message.View, second, commitLogOffset int64) error {
	p, _ := parseRecord(v, e.records.precisionMs)
	if t := namedOf(nameOf(v.Properties), v, &p, second, commitLogOffset); t != nil && !t.plan.cancel {
		return table.putLatest(t)
	}
	return nil
}

// mender replaces a table that has failed by one that it builds from the pending messages. Nothing is enqueued or
// delivered meanwhile, because any record may replace a message.
type mender struct {
	*env
	names *names
	saver *saver
	sweep func(context.Context, Sweep) (unread int64, err error)

	running  bool
	rebuilds atomic.Int64
}

// mendRetryMs is the pause after a failed rebuild.
const mendRetryMs = 1000

// mends starts a rebuild if one is needed, and reports whether the pass must wait for it.
func (m *mender) mends(p *due.Plan) bool {
	damage := m.names.failure()
	if damage == nil {
		return false
	}
	if !m.running {
		m.running = true
		m.log.WithError(damage).Error("the timer key table is corrupt; timers wait until it is rebuilt")
		m.loop.Go(m.run)
	}
	p.Busy = true
	return true
}

func (m *mender) run() {
	for failures := 1; ; failures++ {
		table, err := m.rebuild()
		if err == nil {
			m.finish(table)
			return
		}
		if m.stopped() {
			return // the next start rebuilds all timers
		}
		m.log.WithError(err).Log(retryLevel(failures), "cannot rebuild the timer key table; retrying")
		if !m.sleep(mendRetryMs, nil) {
			return
		}
	}
}

func (m *mender) rebuild() (*nameTable, error) {
	m.saver.saveMu.Lock() // a save that began before the failure must end first
	err := m.saver.removeCheckpoint()
	m.saver.saveMu.Unlock()
	if err != nil {
		return nil, err
	}
	if err := m.names.table.Load().rows.Close(); err != nil {
		m.log.WithError(err).Debug("cannot close the corrupt table of timer keys")
	}
	table, err := openNameTable(&m.opts, nil)
	if err != nil {
		return nil, err
	}
	room := fillThrottle{env: m.env, table: table}
	unread, err := m.sweep(m.loop.Context(), Sweep{
		ToMs: never, Wants: func(int64) bool { return true },
		Visit: func(s *Swept) error {
			if !isNamed(s.View.Properties) {
				return nil
			}
			room.wait()
			return m.putRecord(table, &s.View, s.ID.Second, s.ID.CommitLogOffset)
		},
	})
	if err != nil {
		return nil, errors.Join(err, table.rows.Close())
	}
	if unread > 0 {
		m.log.WithField("records", unread).Error("unreadable timer records are missing from the timer key table")
	}
	return table, nil
}

// finish takes the lock and puts the new table in place.
func (m *mender) finish(table *nameTable) {
	m.state.mu.Lock()
	defer m.state.mu.Unlock()
	m.names.table.Store(table)
	m.names.continued.Clear() // their next runs are enqueued before anything is delivered
	clear(m.names.sieves)
	m.running = false
	m.rebuilds.Add(1)
	m.state.version++
	m.log.WithField("names", table.count.Load()).Warn("rebuilt the timer key table")
	m.loop.Wake()
}
