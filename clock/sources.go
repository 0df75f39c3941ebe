package clock

import (
	"crypto/rand"
	"time"
)

// sources are the machine's clocks.
type sources struct {
	mono   func() int64 // ns; stops during a suspend, except on Windows
	boot   func() int64 // ns; keeps running during a suspend
	wall   func() int64 // ns since the Unix epoch
	bootID string       // names the boot that boot counts from, "" when unknown
}

func machine(wall func() time.Time) sources {
	if wall == nil {
		wall = wallNow
	}
	start := time.Now()
	mono := func() int64 { return int64(time.Since(start)) }
	boot, id := bootClock(mono)
	return sources{mono: mono, boot: boot, wall: func() int64 { return wall().UnixNano() }, bootID: id}
}

// BootID identifies the machine's current boot. Where that is unknown, each call returns another ID.
func BootID() string {
	if _, id := bootClock(nil); id != "" {
		return id
	}
	return rand.Text()
}

// reading holds the clocks at one moment, in ns. mono is read last, so that preemption between the reads does not
// look like a suspend.
type reading struct{ mono, boot, wall int64 }

// read takes several readings and returns the quickest.
func (s sources) read() (best reading) {
	const tries, enough = 8, int64(5 * time.Microsecond)
	shortest := int64(-1)
	for range tries {
		before := s.mono()
		r := reading{wall: s.wall(), boot: s.boot()}
		r.mono = s.mono()
		if took := r.mono - before; shortest < 0 || took < shortest {
			best, shortest = r, took
		}
		if shortest <= enough {
			break
		}
	}
	return best
}
