package timer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// A named send waits for the enqueuer from intakeLag records in the timer queue. Nothing is delivered before the queue is
// enqueued, so pressedIntakeLag takes its place while a message is due within pressedMs. If many sends wait already, the
// others pass up to maxIntakeLag, which bounds the replaced messages in memory.
const (
	intakeLag        = 2048
	pressedIntakeLag = 256
	pressedMs        = 100
	maxIntakeLag     = 1 << 16
)

// Looking a key up for a send doubles the cost of the table. So once warmAfter rows in a row were in memory, only one in
// warmSample of the sends that closely follow another is checked.
const (
	warmAfter  = 4096
	warmSample = 32
)

// intake lets named sends wait for the enqueuer. It needs no lock.
type intake struct {
	enqueued atomic.Int64                  // a copy of state.queueOffset
	moved    atomic.Pointer[chan struct{}] // closed when enqueued changes; nil while nobody waits
	warm     atomic.Int64                  // the lookups since the last one that needed the disk, up to warmAfter
	pressed  atomic.Bool                   // a message is due within pressedMs
}

// limit returns the number of records from which a send waits.
func (in *intake) limit() int64 {
	if in.pressed.Load() {
		return pressedIntakeLag
	}
	return intakeLag
}

// reached announces the next timer queue offset to enqueue.
func (in *intake) reached(queueOffset int64) {
	in.enqueued.Store(queueOffset)
	if in.moved.Load() == nil {
		return
	}
	if moved := in.moved.Swap(nil); moved != nil {
		close(*moved)
	}
}

// next returns a channel that the next call of reached closes.
func (in *intake) next() <-chan struct{} {
	for {
		if moved := in.moved.Load(); moved != nil {
			return *moved
		}
		in.moved.CompareAndSwap(nil, new(make(chan struct{})))
	}
}

// NameFits reports whether a name is in use or fewer than limit are. It waits neither for the loop nor for the disk, so
// it misses the sends that are not enqueued yet, and admits a name whose row is not in memory.
func (s *Service) NameFits(topic, key string, limit int64) bool {
	t := s.names.table.Load()
	if t.count.Load() < limit {
		return true
	}
	pending, known := t.peek(topic, key)
	return pending || !known
}

// NameReady reports whether a send may be stored now. A named one may if the enqueuer keeps up, and will not wait for
// the disk to look the key up. Otherwise it should wait in AwaitName; crowded means that many do. NameReady never waits.
func (s *Service) NameReady(topic string, props []byte, crowded bool) bool {
	if !s.takesNamed(props) {
		return true
	}
	lag, bearable := s.nameLag()
	if s.mayContinue(topic, props) && (!crowded || keeps(props)) {
		return bearable && lag == 0 && s.nameInMemory(topic, props, lag)
	}
	return bearable && (crowded || (lag < s.intake.limit() && s.nameInMemory(topic, props, lag)))
}

// NameOnlyLags reports whether a send is not ready only because the enqueuer is behind. It may then be stored, if its
// answer waits for AwaitEnqueuer.
func (s *Service) NameOnlyLags(topic string, props []byte) bool {
	lag, bearable := s.nameLag()
	return bearable && lag >= s.intake.limit() && s.nameInMemory(topic, props, lag) && !s.mayContinue(topic, props)
}

// mayContinue reports whether a send may take a run over from a pending series. Its admission reads the row of its key, so
// that row must be in memory and show all earlier sends.
func (s *Service) mayContinue(topic string, props []byte) bool {
	if !declaresSeries(props) {
		return false
	}
	pending, known := s.names.table.Load().peek(topic, string(message.PropertyValue(props, message.PropertyTimerKey)))
	return pending || !known || keeps(props)
}

// nameLag returns the number of records that are not enqueued, and whether one more may join them at all.
func (s *Service) nameLag() (lag int64, bearable bool) {
	t := s.names.table.Load()
	lag = s.records.queueEnd() - s.intake.enqueued.Load()
	return lag, lag < maxIntakeLag && t.failure() == nil && !t.rows.Full()
}

// nameInMemory reports whether the key of a send can most likely be looked up without the disk.
func (s *Service) nameInMemory(topic string, props []byte, lag int64) bool {
	if lag > 0 && s.intake.warm.Load() >= warmAfter && rand.IntN(warmSample) > 0 {
		return true
	}
	_, known := s.names.table.Load().peek(topic, string(message.PropertyValue(props, message.PropertyTimerKey)))
	if !known {
		s.intake.warm.Store(0)
	} else if s.intake.warm.Load() < warmAfter {
		s.intake.warm.Add(1)
	}
	return known
}

// takesNamed reports whether a send asks for a named timer that this broker may store.
func (s *Service) takesNamed(props []byte) bool {
	named := bytes.Contains(props, []byte(message.PropertyTimerKey)) || bytes.Contains(props, []byte(message.PropertyRepeat))
	return named && s.opts.Enabled && !s.following.Load()
}

// AwaitName returns when a send may be stored. If ctx ends first, it returns the refusal for the client.
func (s *Service) AwaitName(ctx context.Context, topic string, props []byte) error {
	if !s.takesNamed(props) {
		return nil
	}
	slack := s.intake.limit() / 2
	if s.mayContinue(topic, props) {
		slack = 0
	}
	if slack == 0 || s.intake.warm.Load() < warmAfter {
		s.names.fetch(topicKey([]byte(topic), message.PropertyValue(props, message.PropertyTimerKey)))
	}
	if !s.awaitEnqueued(ctx, slack) {
		return s.refusal(errors.New("earlier timer messages are still being indexed"))
	}
	for s.names.failure() != nil || s.names.table.Load().rows.Full() {
		if !s.sleep(fullPauseMs, ctx.Done()) {
			return s.refusal(errNamesFull)
		}
	}
	return nil
}

// AwaitEnqueuer waits until the records so far are nearly enqueued. It returns false if ctx ends first.
func (s *Service) AwaitEnqueuer(ctx context.Context) bool {
	return s.awaitEnqueued(ctx, s.intake.limit()/2)
}

// awaitEnqueued waits until all but slack of the records so far are enqueued.
func (s *Service) awaitEnqueued(ctx context.Context, slack int64) bool {
	for until := s.records.queueEnd() - slack; s.intake.enqueued.Load() < until; {
		moved := s.intake.next()
		if s.intake.enqueued.Load() >= until {
			break
		}
		s.loop.Wake()
		select {
		case <-moved:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

func (s *Service) refusal(cause error) error {
	if damage := s.names.failure(); damage != nil {
		cause = damage
	}
	return remoting.Errorf(remoting.SystemBusy, "a message with WMQ_TIMER_KEY or WMQ_REPEAT cannot be stored now: %v", cause)
}

// fetch brings the row of a name into memory, so that a later read under the lock does not wait for the disk.
func (n *names) fetch(name string) {
	if _, err := n.get(name); err != nil {
		n.loop.Wake() // the loop rebuilds the table
	}
}

// A full table is checked every fullPauseMs, for up to fullWaitMs.
const (
	fullPauseMs = 2
	fullWaitMs  = 2000
)

var errNamesFull = errors.New("the disk cannot keep up with the timer key table")

// awaitRoom returns when a table has written enough of its changes, or errNamesFull if that takes too long.
func (e *env) awaitRoom(t *nameTable) error {
	for waited := 0; t.rows.Full(); waited += fullPauseMs {
		if waited >= fullWaitMs || !e.sleep(fullPauseMs, nil) {
			return fmt.Errorf("timer: %w", errNamesFull)
		}
	}
	return nil
}

// fillThrottle paces the filling of a table that must be complete before the timers can run.
type fillThrottle struct {
	*env
	table  *nameTable
	gaveUp bool // the table is not being written, so it grows in memory until it has room again
}

func (k *fillThrottle) wait() {
	k.gaveUp = k.gaveUp && k.table.rows.Full()
	if k.gaveUp {
		return
	}
	if err := k.awaitRoom(k.table); err != nil {
		k.gaveUp = true
		k.log.WithError(err).Warn("keeping timer keys in memory")
	}
}

// prefetchNames queues the lookups of the named timers in a bucket.
func (p *prefetcher) prefetchNames(tl *timeline, b *bucket) {
	if p.names.count() == 0 || b.left == 0 {
		return
	}
	select {
	case p.seconds <- ID{Wall: tl.wall, Second: b.second}:
	default:
	}
}

// maxNamePrefetches bounds the seconds that wait for runNames. The rows of further ones are read when they are due.
const maxNamePrefetches = 8

// runNames reads the rows of the named timers that are due soon, so that their delivery does not wait for the disk.
func (p *prefetcher) runNames() {
	for {
		select {
		case <-p.loop.Context().Done():
			return
		case id := <-p.seconds:
			p.fetchNamesFrom(id)
		}
	}
}

// snapshotMs is how long the prefetcher uses one snapshot, since each costs a file. Newer rows are still in memory.
const snapshotMs = 10_000

// fetchNamesFrom serves a second, and those that follow within snapshotMs.
func (p *prefetcher) fetchNamesFrom(id ID) {
	s := p.names.table.Load().snapshot()
	defer s.Release()
	outdated := p.opts.WireClock.NewTimer()
	defer outdated.Disarm()
	outdated.Arm(p.opts.WireClock.NowMillis() + snapshotMs)
	for {
		p.fetchNames(s, id.Wall, id.Second)
		select {
		case <-p.loop.Context().Done():
			return
		case <-outdated.C():
			return
		case id = <-p.seconds:
		}
	}
}

// nameFetchers is the number of rows that are read from the disk at once.
const nameFetchers = 16

func (p *prefetcher) fetchNames(s nameSnapshot, wall bool, second int64) {
	reading := make(chan struct{}, nameFetchers)
	err := s.eachDue(wall, second, second+1, func(name string) bool {
		if _, known := s.table.peek((&named{name: name}).split()); !known {
			reading <- struct{}{}
			go func() {
				p.names.fetch(name)
				<-reading
			}()
		}
		return !p.stopped()
	})
	for range nameFetchers {
		reading <- struct{}{} // waits for the readers
	}
	if err != nil {
		p.loop.Wake() // the loop rebuilds the table
	}
}
