package timer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/store"
	wheel "github.com/wheelmq/wheelmq/store/timer"
)

const (
	// saveMs is the default interval between checkpoints while the state changes.
	saveMs = 3000
	// maxSearch bounds the start-up scan for copies: after this many bytes of other traffic, an unchanged checkpoint
	// is saved again.
	maxSearch = 256 << 20
	// A checkpoint waits up to flushWaitMs for the store's own flush, checking every flushPollMs.
	flushWaitMs = 1000
	flushPollMs = 20
)

var errNotFlushed = errors.New("timer: the log is not durable up to the checkpoint")

// saver writes checkpoints. It makes the commit log durable first, then the timer files, then the checkpoint. Its
// methods are called without the lock.
type saver struct {
	*env
	enqueuer  *enqueuer
	handover  *handover
	pin       *pin
	names     *names
	delivered *atomic.Int64

	started bool // the service has been started

	saveMu sync.Mutex // serialises saves, and guards the three fields below
	// last is set by Close. listed means that the checkpoint on disk lists the names and needs no table.
	last, listed bool
	endedBelow   [2]int64 // the seconds of each timeline that endLeftovers has searched

	mu      sync.Mutex // guards version, logEnd and failed
	version int64      // of the state at the last save
	logEnd  int64      // of the last save
	failed  error      // of the last save

	saves   int64 // since the start; this and the fields below are guarded by state.mu
	savedAt int64 // time of the last save
	reached int64 // latest second that may have had deliveries
	rates   rates
}

func (sv *saver) run() {
	for sv.sleep(sv.opts.SaveMs, nil) {
		sv.names.checkTable()
		if sv.dirty() {
			_ = sv.save(true) // save logs the error, and the next round retries
		}
	}
}

// dirty reports whether a checkpoint is needed. It also samples the rates.
func (sv *saver) dirty() bool {
	sv.state.mu.Lock()
	version := sv.state.version
	sv.rates.update(sv.opts.WireClock.NowMillis(), sv.state.queueOffset, sv.delivered.Load())
	sv.state.mu.Unlock()
	sv.mu.Lock()
	defer sv.mu.Unlock()
	return version != sv.version || sv.failed != nil || sv.names.table.Load().rows.Changed() ||
		sv.store.MaxCommitLogOffset()-sv.logEnd > maxSearch
}

// save writes a checkpoint. With canWait it gives the store time to flush by itself. A failure is logged once and
// shown in health until a save succeeds.
func (sv *saver) save(canWait bool) error {
	sv.saveMu.Lock()
	defer sv.saveMu.Unlock()
	if sv.handover.incomplete() || sv.rebuilding() || sv.names.failure() != nil {
		return nil // the next start begins again
	}
	err := sv.write(canWait)
	sv.mu.Lock()
	was := sv.failed
	sv.failed = err
	sv.mu.Unlock()
	if err != nil && was == nil {
		sv.log.WithError(err).Error("cannot save the timer checkpoint; crash recovery will take longer")
	} else if err == nil && was != nil {
		sv.log.Info("saved the timer checkpoint after earlier failures")
	}
	return err
}

// rebuilding reports whether the far files may hold entries that the replay has not reached. A start from a checkpoint
// would add them again.
func (sv *saver) rebuilding() bool {
	sv.state.mu.Lock()
	defer sv.state.mu.Unlock()
	sv.enqueuer.rebuilt = sv.enqueuer.rebuilt && sv.enqueuer.replaying()
	return sv.enqueuer.rebuilt
}

// confirmed waits briefly until the replicas that the store waits for have the log up to end. The next master may cut
// the rest, and a checkpoint beyond a cut costs a rebuild.
func (sv *saver) confirmed(end int64) bool {
	return sv.store.AwaitPublishedWithin(sv.loop.Context(), end, flushWaitMs) == nil && !sv.store.Unconfirmed()
}

// await waits up to flushWaitMs for a condition.
func (sv *saver) await(met func() bool) bool {
	for waited := 0; !met(); waited += flushPollMs {
		if waited >= flushWaitMs || !sv.sleep(flushPollMs, nil) {
			return false
		}
	}
	return true
}

func (sv *saver) write(canWait bool) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("timer: %w", store.FaultOf(p))
		}
	}()
	c, version, oldest, err := sv.snapshot()
	if err != nil {
		return err
	}
	defer c.names.release()
	if err := sv.awaitFlush(c.logEnd, canWait); err != nil {
		return err
	}
	if canWait && !sv.confirmed(c.logEnd) {
		return nil // the next round tries again
	}
	for _, tl := range sv.state.timelines {
		if err := tl.wheel.Sync(); err != nil {
			return err
		}
	}
	if err := sv.syncNames(c.names); err != nil {
		return err
	}
	if err := sv.writeCheckpoint(c); err != nil {
		return err
	}
	sv.savedNames(c)
	sv.saved(c, version, oldest)
	return nil
}

// awaitFlush returns when the commit log is durable up to end.
func (sv *saver) awaitFlush(end int64, canWait bool) error {
	flushed := func() bool { return sv.store.FlushedOffset() >= end }
	if flushed() || (canWait && sv.await(flushed)) {
		return nil
	}
	if err := sv.store.Flush(); err != nil {
		return fmt.Errorf("timer: %w", err)
	}
	// Under SYNC_FLUSH, Flush leaves unpublished records to the group commit.
	if !sv.await(flushed) {
		return errNotFlushed
	}
	return nil
}

func (sv *saver) saved(c *checkpoint, version, oldest int64) {
	sv.mu.Lock()
	sv.version, sv.logEnd = version, c.logEnd
	sv.mu.Unlock()
	sv.state.mu.Lock()
	defer sv.state.mu.Unlock()
	for i, tl := range sv.state.timelines {
		tl.wheel.Saved(c.timelines[i])
	}
	sv.saves, sv.savedAt = sv.saves+1, sv.clock.NowMillis()
	sv.pin.savedFrom(oldest)
}

// failure returns the error of the last save.
func (sv *saver) failure() error {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	return sv.failed
}

// snapshot returns a checkpoint of the current state, the state's version, and the oldest log offset it needs.
func (sv *saver) snapshot() (c *checkpoint, version, oldest int64, err error) {
	s := &sv.state
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := sv.enqueuer.canCheckpoint(); err != nil {
		return nil, 0, 0, err
	}
	// The state also rests on unpublished records: a moved or parked message leaves its second at once.
	c = &checkpoint{
		epoch: sv.store.Epoch(), logEnd: sv.store.MaxCommitLogOffset(), queueOffset: s.queueOffset,
		topics: make(map[string]int64), reached: sv.reached,
	}
	for name, t := range s.topics.All() {
		if t.Pending != 0 {
			c.topics[name] = t.Pending
		}
	}
	c.copiesFrom = min(c.logEnd, s.unread, s.copiesFrom())
	for i, tl := range s.timelines {
		if c.timelines[i], err = tl.wheel.State(); err != nil {
			return nil, 0, 0, err
		}
		c.reached = max(c.reached, tl.now(sv.clock.NowMillis())/1000)
		for _, b := range tl.loaded {
			for t, n := range b.countedOut {
				c.topics[t.Name] += n
			}
		}
	}
	sv.reached = c.reached
	s.expireRescheduled()
	c.rescheduled, c.damaged = s.rescheduled.list(), s.damage.before+s.damaged()
	c.names = sv.names.snapshot()
	return c, s.version, sv.pin.needed(), nil
}

// copiesFrom returns the log offset from which recovery must search for copies, or never. A checkpoint lists all
// messages of a second as pending until the whole second is done.
func (s *state) copiesFrom() int64 {
	from := min(s.delivered.copiesFrom(), s.copies.marked.copiesFrom(), s.copies.unmarked.copiesFrom())
	for _, tl := range s.timelines {
		for _, b := range tl.loaded {
			if b.begun {
				from = min(from, b.copiesFrom)
			}
		}
	}
	return from
}

// pin keeps retention from deleting commit log records that the current state or the last checkpoint needs.
type pin struct {
	*env
	enqueuer *enqueuer

	from atomic.Int64 // min(saved, current); read without the lock

	saved   int64 // oldest log offset that the last checkpoint needs
	current int64 // oldest log offset that the current state needs
	version int64 // state.version when current was computed
}

// savedFrom records the oldest log offset that a new checkpoint needs.
func (p *pin) savedFrom(commitLogOffset int64) {
	p.saved = commitLogOffset
	p.update()
}

func (p *pin) update() {
	if p.state.version == p.version && p.from.Load() == min(p.saved, p.current) {
		return
	}
	p.version, p.current = p.state.version, p.needed()
	p.from.Store(min(p.saved, p.current))
}

// needed returns the oldest log offset that the current state needs, or never.
func (p *pin) needed() int64 {
	oldest := never
	for _, tl := range p.state.timelines {
		if at, ok := tl.wheel.OldestReference(); ok {
			oldest = min(oldest, at)
		}
	}
	oldest = min(oldest, p.enqueuer.oldest())
	if p.opts.Enabled {
		oldest = min(oldest, p.state.copiesFrom())
	}
	return oldest
}

// Pinned returns the offset from which the commit log must be kept, or false if timers need none of it.
func (s *Service) Pinned() (commitLogOffset int64, pending bool) {
	at := s.pin.from.Load()
	return at, at != never
}

const (
	// dir holds the service's files, inside the store directory.
	dir            = "timer"
	checkpointFile = dir + "/checkpoint"
)

// loadCheckpoint returns the checkpoint, or nil if it is missing or unusable.
func (sv *saver) loadCheckpoint() *checkpoint {
	b, err := sv.opts.FS.ReadFile(checkpointFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		sv.log.WithError(err).Error("cannot read the timer checkpoint; replaying the whole timer queue")
		return nil
	}
	c, err := decodeCheckpoint(b)
	if err != nil {
		sv.log.WithError(err).Error("invalid timer checkpoint; replaying the whole timer queue")
		return nil
	}
	end, epoch := sv.store.MaxCommitLogOffset(), sv.store.Epoch()
	// A replica may have copied the timer files of a master with the same log and another epoch.
	if (c.epoch != epoch && !sv.opts.Standby) || c.logEnd > end {
		sv.log.WithFields(logrus.Fields{"logEnd": c.logEnd, "end": end, "epoch": c.epoch, "storeEpoch": epoch}).
			Warn("the timer checkpoint does not match the commit log; replaying the whole timer queue")
		return nil
	}
	return c
}

func (sv *saver) writeCheckpoint(c *checkpoint) error {
	b, err := c.encode()
	if err != nil {
		return err
	}
	if err := sv.opts.FS.WriteFile(checkpointFile, b); err != nil {
		return fmt.Errorf("timer: save the checkpoint: %w", err)
	}
	return nil
}

// removeCheckpoint durably deletes an unused checkpoint, because the files it references are about to change.
func (sv *saver) removeCheckpoint() error {
	if _, err := sv.opts.FS.ReadFile(checkpointFile); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := sv.opts.FS.Remove(checkpointFile); err != nil {
		return fmt.Errorf("timer: %w", err)
	}
	if err := sv.opts.FS.SyncDir(dir); err != nil {
		return fmt.Errorf("timer: %w", err)
	}
	return nil
}

// checkpoint is the state from which a start resumes.
type checkpoint struct {
	epoch       uint64 // of the store
	logEnd      int64  // every record it covers is below this log offset
	queueOffset int64  // next timer queue offset to enqueue
	// copiesFrom is the lowest log offset at which a copy of one of its pending messages may be.
	copiesFrom  int64
	reached     int64 // latest second that may have had deliveries
	timelines   [2]*wheel.State
	topics      map[string]int64 // pending messages
	rescheduled rescheduledList
	damaged     int64       // entries that were ever found missing
	names       *savedNames // may be nil
}

const (
	checkpointMagic   = "WMQTIMER"
	checkpointVersion = 2
	// While there are named timers, listVersion adds them all, and tableVersion the state of their table.
	listVersion  = 3
	tableVersion = 4
	// oldestVersion is the oldest readable version. It ends after the topics.
	oldestVersion = 1
)

var (
	castagnoli    = crc32.MakeTable(crc32.Castagnoli)
	errCheckpoint = errors.New("timer: the checkpoint is damaged")
)

// encode returns the file content; docs/internals/formats.md has the layout.
func (c *checkpoint) encode() ([]byte, error) {
	b := append([]byte(checkpointMagic), checkpointVersion)
	b = binary.BigEndian.AppendUint64(b, c.epoch)
	for _, n := range []int64{c.logEnd, c.queueOffset, c.copiesFrom, c.reached} {
		b = binary.AppendVarint(b, n)
	}
	for _, line := range c.timelines {
		state, err := line.AppendBinary(nil)
		if err != nil {
			return nil, fmt.Errorf("timer: %w", err)
		}
		b = append(binary.AppendVarint(b, int64(len(state))), state...)
	}
	names := slices.Sorted(maps.Keys(c.topics))
	b = binary.AppendVarint(b, int64(len(names)))
	for _, name := range names {
		b = append(binary.AppendVarint(b, int64(len(name))), name...)
		b = binary.AppendVarint(b, c.topics[name])
	}
	b = binary.AppendVarint(c.rescheduled.append(b), c.damaged)
	if c.names != nil && !c.names.none {
		b[len(checkpointMagic)] = c.names.version()
		b = c.names.append(b)
	}
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli)), nil
}

func decodeCheckpoint(b []byte) (*checkpoint, error) {
	head := len(checkpointMagic) + 1
	if len(b) < head+12 || string(b[:len(checkpointMagic)]) != checkpointMagic {
		return nil, fmt.Errorf("%w: bad header", errCheckpoint)
	}
	body, sum := b[:len(b)-4], binary.BigEndian.Uint32(b[len(b)-4:])
	if crc32.Checksum(body, castagnoli) != sum {
		return nil, fmt.Errorf("%w: checksum mismatch", errCheckpoint)
	}
	version := body[head-1]
	if version < oldestVersion || version > tableVersion {
		return nil, fmt.Errorf("%w: version %d, want %d", errCheckpoint, version, tableVersion)
	}
	c := &checkpoint{epoch: binary.BigEndian.Uint64(body[head:]), topics: make(map[string]int64)}
	d := decoder{b: body[head+8:]}
	for _, n := range []*int64{&c.logEnd, &c.queueOffset, &c.copiesFrom, &c.reached} {
		*n = d.number()
	}
	for i := range c.timelines {
		c.timelines[i] = &wheel.State{}
		if state := d.bytes(); !d.bad {
			if err := c.timelines[i].Decode(state); err != nil {
				return nil, fmt.Errorf("%w: %w", errCheckpoint, err)
			}
		}
	}
	for n := d.number(); n > 0 && !d.bad; n-- {
		name := string(d.bytes())
		c.topics[name] = d.number()
	}
	if version > oldestVersion {
		c.rescheduled, c.damaged = d.rescheduled(), d.number()
	}
	if version >= listVersion {
		c.names = d.names(version)
	}
	if d.bad || len(d.b) > 0 || c.logEnd < 0 || c.queueOffset < 0 || c.copiesFrom < 0 {
		return nil, fmt.Errorf("%w: invalid fields", errCheckpoint)
	}
	return c, nil
}

// decoder takes values from the front of b.
type decoder struct {
	b   []byte
	bad bool
}

func (d *decoder) number() int64 {
	v, n := binary.Varint(d.b)
	if n <= 0 {
		d.bad, d.b = true, nil
		return 0
	}
	d.b = d.b[n:]
	return v
}

func (d *decoder) bytes() []byte {
	n := d.number()
	if n < 0 || n > int64(len(d.b)) {
		d.bad = true
		return nil
	}
	b := d.b[:n]
	d.b = d.b[n:]
	return b
}

// rescheduledList is a snapshot of rescheduled, at a quarter of its size.
type rescheduledList []rescheduledRow

type rescheduledRow struct {
	hash   uint64
	second int64 // complemented for the wall clock
}

func (m rescheduled) list() rescheduledList {
	list := make(rescheduledList, 0, len(m))
	for hash, to := range m {
		row := rescheduledRow{hash, to.second}
		if to.wall {
			row.second = ^to.second
		}
		list = append(list, row)
	}
	return list
}

func (list rescheduledList) index() rescheduled {
	m := make(rescheduled, len(list))
	for _, row := range list {
		m[row.hash] = rescheduledTo{max(row.second, ^row.second), row.second < 0}
	}
	return m
}

// append encodes the count and then each hash (8 bytes) and second (a varint).
func (list rescheduledList) append(b []byte) []byte {
	const rowBytes = 14 // with a second of our time, and room for what follows the rows
	b = binary.AppendVarint(slices.Grow(b, rowBytes*len(list)), int64(len(list)))
	for _, row := range list {
		b = binary.BigEndian.AppendUint64(b, row.hash)
		b = binary.AppendVarint(b, row.second)
	}
	return b
}

func (d *decoder) rescheduled() (list rescheduledList) {
	for n := d.number(); n > 0 && !d.bad; n-- {
		if len(d.b) < 8 {
			d.bad = true
			return list
		}
		hash := binary.BigEndian.Uint64(d.b)
		d.b = d.b[8:]
		list = append(list, rescheduledRow{hash, d.number()})
	}
	return list
}
