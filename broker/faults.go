package broker

import (
	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// withFaults subjects the store to the fault rules, if any.
func (b *Broker) withFaults(opts store.Options) store.Options {
	if faults := b.opts.Faults; faults != nil {
		inner := opts.Wrap
		opts.Wrap = func(fs region.FS) region.FS { return b.killable(region.NewFaulty(inner(fs), faults)) }
		opts.OnBroken = func(error) { faults.Broken() }
	}
	return opts
}

// stall returns the fault rules as a due.Stall, or nil.
func (b *Broker) stall() due.Stall {
	if b.opts.Faults == nil {
		return nil
	}
	return b.opts.Faults
}

// assembleFaults applies the fault rules to the services, at the start and after every change.
func (b *Broker) assembleFaults() error {
	if b.opts.Faults == nil {
		return nil
	}
	var stop func()
	start := func() {
		stop = b.opts.Faults.Watch(b.recheck)
		b.recheck()
	}
	b.add(service{name: "faults", start: start, close: func() error { stop(); return nil }})
	return nil
}

func (b *Broker) recheck() {
	for _, s := range b.services {
		if s.recheck != nil {
			s.recheck()
		}
	}
}

// killable wraps the store's files so that Kill can freeze them.
func (b *Broker) killable(fs region.FS) region.FS {
	b.tree = region.NewKillable(fs)
	return b.tree
}

// Kill simulates a killed process: later saves reach neither the disk nor the backup. It requires Options.Faults.
// The caller must still call Close.
func (b *Broker) Kill() {
	// First, because an upload that the frozen store cannot record would make the next start take that store for an old copy.
	if b.uploader != nil {
		b.uploader.Abort()
	}
	b.killed.Store(true)
	if b.tree != nil {
		b.tree.Kill()
	}
}

// killableDir is a config directory that ignores saves after Kill.
type killableDir struct {
	persist.Dir
	b *Broker
}

// Save implements persist.Dir.
func (m killableDir) Save(name string, v any) error {
	if m.b.killed.Load() {
		return nil
	}
	return m.Dir.Save(name, v)
}
