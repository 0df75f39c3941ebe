package clock

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/wheelmq/wheelmq/atomicfile"
)

// savedClock is the content of the clock's file.
type savedClock struct {
	BootID     string `json:"bootId"`     // the boot of the machine that BootOffset counts from; "" unknown
	BootOffset int64  `json:"bootOffset"` // message clock minus boot clock, ns
	WallOffset int64  `json:"wallOffset"` // wall clock minus message clock, ns
	Instant    int64  `json:"instant"`    // the timeline when the file was written, ns since the Unix epoch
}

// resume returns the instant at which the clock continues.
func (p savedClock) resume(r reading, bootID string) int64 {
	store := r.wall - p.WallOffset
	if p.BootID != "" && p.BootID == bootID {
		store = r.boot + p.BootOffset
	}
	return max(store, p.Instant)
}

// load reads the file. Without it the clock starts at the wall clock.
func (l *Timeline) load() (p savedClock, ok bool) {
	if l.opts.File == "" {
		return p, false
	}
	b, err := os.ReadFile(l.opts.File)
	if errors.Is(err, fs.ErrNotExist) {
		return p, false
	}
	if err == nil {
		err = json.Unmarshal(b, &p)
	}
	if err != nil {
		l.opts.Log.WithError(err).WithField("file", l.opts.File).
			Error("cannot read the saved message clock; it starts at the wall clock")
		return savedClock{}, false
	}
	return p, true
}

func (l *Timeline) save() error {
	if l.opts.File == "" {
		return nil
	}
	l.saving.Lock()
	defer l.saving.Unlock()
	l.mu.Lock()
	mono := l.src.mono()
	store := l.anchor.Load().at(mono)
	p := savedClock{BootID: l.src.bootID, BootOffset: store - (mono + l.lead), WallOffset: l.wallOffset, Instant: store}
	l.mu.Unlock()
	b, err := json.Marshal(p)
	if err == nil {
		err = atomicfile.Replace(l.opts.File, b)
	}
	if err != nil {
		err = fmt.Errorf("clock: save the message clock: %w", err)
		l.saveErr.Store(&err)
		return err
	}
	l.saveErr.Store(nil)
	return nil
}
