package ha

import (
	"context"
	"time"

	"github.com/wheelmq/wheelmq/internal/failover/truncation"
	"github.com/wheelmq/wheelmq/store"
)

const (
	// A frame costs as much as dozens of puts, so records collect after a small one: for linger, or if puts wait for
	// the slave, until its report or for shortLinger.
	linger      = 5 * time.Millisecond
	shortLinger = time.Millisecond
	// confirmDelay is how long a new confirm offset waits for a frame to travel with.
	confirmDelay = 5 * time.Millisecond
	// readAhead is the step in which an old log is read from the disk.
	readAhead = 2 << 20
)

// sender writes the log to one slave.
type sender struct {
	store    *store.Store
	replicas *replicas
	epochs   []Epoch
	wire     *wire
	slave    *slave
	timer    *time.Timer

	told    int64     // the last confirm offset sent
	wrote   time.Time // when the last frame was sent
	fetched int64     // the log below is being read from the disk
	pacer   pacer
}

func newSender(s *Server, w *wire, sl *slave) *sender {
	return &sender{store: s.opts.Store, replicas: s.replicas, epochs: s.epochs, wire: w, slave: sl, wrote: time.Now()}
}

func (s *sender) run(ctx context.Context) (err error) {
	defer store.CatchFault(&err)
	s.timer = time.NewTimer(time.Hour)
	defer s.timer.Stop()
	if !s.wire.plain {
		_, err = s.send(0) // tells the epoch and the confirm offset
	}
	for err == nil && s.await(ctx) {
		settings := s.replicas.settings.Load()
		limit, size := settings.BatchSize, 0
		if s.wire.native {
			limit = nativeBatchSize
		}
		if rate := settings.BytesPerSecond; rate > 0 {
			limit = int(min(int64(limit), rate/10+1))
		}
		if size, err = s.send(limit); err == nil && size > 0 {
			s.rest(ctx, size, limit, settings.BytesPerSecond)
		}
	}
	return err
}

// await waits until there is log, a confirm offset or a heartbeat to send, and reports whether ctx is alive.
func (s *sender) await(ctx context.Context) bool {
	defer s.slave.asleep.Store(false)
	for sent := s.slave.sent.Load(); ctx.Err() == nil; {
		s.slave.asleep.Store(true)
		if s.store.HeldEnd() > sent {
			return true
		}
		wait := s.replicas.settings.Load().Heartbeat
		if s.wire.native {
			wait = min(wait, nativeHeartbeat)
		}
		idle := time.Since(s.wrote)
		if wait -= idle; len(s.epochs) > 0 && s.told < sent {
			if idle >= confirmDelay && s.store.Confirmed() > s.told {
				return true
			}
			wait = min(wait, confirmDelay)
		}
		if wait <= 0 {
			return true
		}
		s.sleep(ctx, wait, s.slave.wake)
	}
	return false
}

// send writes one frame of up to limit bytes from one epoch, and returns their number.
func (s *sender) send(limit int) (int, error) {
	f := frame{offset: s.slave.sent.Load(), confirm: s.store.Confirmed()}
	begun := truncation.BegunBy(s.epochs, f.offset)
	f.epoch, f.epochStart = truncation.Last(begun).Epoch, truncation.Last(begun).StartOffset
	if len(begun) < len(s.epochs) {
		limit = int(min(int64(limit), s.epochs[len(begun)].StartOffset-f.offset))
	}
	if s.store.Published()-f.offset > 2*readAhead && s.fetched-f.offset < readAhead {
		s.fetched = max(s.fetched, f.offset) + readAhead
		s.store.ReadAhead(s.fetched-readAhead, s.fetched)
	}
	log, err := s.store.ReadLog(f.offset, limit)
	if err != nil {
		return 0, err
	}
	defer log.Release()
	s.slave.sent.Add(int64(len(log.Bytes)))
	select {
	case <-s.slave.level: // about an earlier frame
	default:
	}
	s.told, s.wrote = f.confirm, time.Now()
	s.slave.rate.add(len(log.Bytes), s.wrote)
	return len(log.Bytes), s.wire.writeFrame(f, log.Bytes)
}

// rest pauses after a frame.
func (s *sender) rest(ctx context.Context, size, limit int, bytesPerSecond int64) {
	end := s.store.HeldEnd()
	behind, awaited := end-s.slave.sent.Load(), s.slave.awaited.Load()
	if bytesPerSecond > 0 {
		s.sleep(ctx, s.pacer.charge(int64(size), bytesPerSecond, time.Now()), nil)
	} else if behind > farBehind && !awaited && s.replicas.Admit() == nil {
		s.sleep(ctx, s.pacer.catchUp(int64(size), end, time.Now()), nil)
	}
	switch {
	case size == limit || behind >= int64(limit):
	case awaited:
		s.sleep(ctx, shortLinger, s.slave.level)
	default:
		s.sleep(ctx, linger, nil)
	}
}

func (s *sender) sleep(ctx context.Context, d time.Duration, wake <-chan struct{}) {
	if d <= 0 {
		return
	}
	s.timer.Reset(d)
	select {
	case <-s.timer.C:
	case <-wake:
	case <-ctx.Done():
	}
}
