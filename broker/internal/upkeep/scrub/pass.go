package scrub

import (
	"cmp"
	"context"
	"errors"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

const (
	// quietMs keeps a pass away from the load after a start, and is how often the schedule is looked at.
	quietMs = 10 * 60 * 1000
	// pauseMs lies between the end of a pass and the next one.
	pauseMs = 24 * 60 * 60 * 1000
	saveMs  = 60 * 1000
	// A pass reads each second's bytes in stepsPerSecond steps, or in more if a step would exceed maxStep bytes.
	stepsPerSecond = 10
	maxStep        = 1 << 20
)

var errReplaced = errors.New("another pass is requested")

func (s *Service) passLoop(ctx context.Context) {
	for ctx.Err() == nil {
		wakeAt := s.opts.WireClock.NowMillis() + quietMs
		if s.opts.OnlyOnRequest {
			wakeAt = clock.Never
		}
		tasks.Wait(ctx, s.opts.WireClock, wakeAt, s.requested)
		for from, due := s.next(); due && ctx.Err() == nil; from, due = s.next() {
			(&pass{Service: s, ctx: ctx}).run(from)
		}
	}
}

// next reports whether a pass is due, and where it begins.
func (s *Service) next() (from int64, due bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.again {
		s.again = false
		select {
		case <-s.requested:
		default:
		}
		return 0, true
	}
	if s.opts.OnlyOnRequest || s.opts.BytesPerSecond() == 0 {
		return 0, false
	}
	// The age is negative after the clock was set back.
	age := s.opts.WireClock.NowMillis() - s.status.LastEndedMs
	return s.at, s.at > 0 || age >= pauseMs || age < 0
}

// pass is one reading of the log, the queues and the timers' files.
type pass struct {
	*Service
	ctx     context.Context
	unpaced int64 // bytes read since the last pause
	savedAt int64
	failure error
}

func (p *pass) run(from int64) {
	p.savedAt = p.opts.WireClock.NowMillis()
	p.change(func() { p.status.Running = true })
	if p.readLog(from) != nil {
		return
	}
	unread, err := p.opts.Timers(p.ctx, p.pace)
	if p.ctx.Err() != nil || errors.Is(err, errReplaced) {
		return
	}
	p.fail(err)
	p.change(func() {
		s := &p.status
		s.Running = p.again
		s.CheckedBytes = 0
		s.TotalBytes = 0
		s.DamagedTimers = unread
		s.Error = ""
		if p.failure != nil {
			s.Error = p.failure.Error()
		}
		s.Passes++
		s.LastEndedMs, p.at = p.opts.WireClock.NowMillis(), 0
	})
	p.save()
	p.opts.Log.WithFields(logrus.Fields{"damaged": len(p.opts.Store.Damages().List), "damagedTimers": unread}).Info("scrubbed the store")
}

// readLog returns an error if the pass is interrupted.
func (p *pass) readLog(from int64) error {
	log, start := p.opts.Store.NewScrub(from), p.opts.Store.MinCommitLogOffset()
	for {
		before := log.At + log.CarriedBytes
		done, err := log.Step(p.step())
		p.fail(err)
		if done {
			return nil
		}
		p.change(func() {
			p.at = log.At
			p.status.CheckedBytes = log.At - start
			p.status.TotalBytes = log.End - start
		})
		// The unused end of a file and deleted files cost nothing.
		if err := p.pace(min(log.At+log.CarriedBytes-before, maxRecord)); err != nil {
			return err
		}
		if now := p.opts.WireClock.NowMillis(); now-p.savedAt >= saveMs {
			p.savedAt = now
			p.save()
		}
	}
}

// maxRecord is the most bytes that one step counts against the rate.
const maxRecord = 8 << 20

func (p *pass) fail(err error) {
	if err != nil {
		p.opts.Log.WithError(err).Error("the scrub cannot read a part of the store")
		p.failure = err
	}
}

func (p *pass) rate() int64 { return cmp.Or(p.opts.BytesPerSecond(), p.opts.RequestedBytesPerSecond) }

func (p *pass) step() int64 { return min(p.rate()/stepsPerSecond+1, maxStep) }

// pace counts bytes and pauses after each step. It returns an error if the pass is interrupted.
func (p *pass) pace(bytes int64) error {
	p.change(func() { p.checked += bytes })
	p.unpaced += bytes
	if p.unpaced < p.step() {
		return p.ctx.Err()
	}
	pause := p.unpaced * 1000 / p.rate()
	p.unpaced = 0
	if !tasks.Wait(p.ctx, p.opts.WireClock, p.opts.WireClock.NowMillis()+pause, p.requested) && p.isReplaced() {
		return errReplaced
	}
	return p.ctx.Err()
}

// isReplaced reports whether another pass is requested.
func (p *pass) isReplaced() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.again
}
