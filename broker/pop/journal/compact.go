package journal

import (
	"fmt"
	"sync"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
)

// compactor allocates the spare and compacts the oldest files.
func (j *Journal) compactor() {
	defer j.started.Done()
	timer := j.opts.WireClock.NewTimer()
	defer timer.Disarm()
	for {
		if !j.maintain() {
			timer.Arm(j.opts.WireClock.NowMillis() + retryMs)
		}
		select {
		case <-j.wakeCompactor:
		case <-timer.C():
		case <-j.stop:
			return
		}
	}
}

// maintain runs one round of the compactor and reports whether it succeeded.
func (j *Journal) maintain() (done bool) {
	j.compactMu.Lock()
	defer j.compactMu.Unlock()
	done = j.makeSpare() == nil
	if err := j.shrink(); err != nil {
		j.opts.Log.WithError(err).Warn("cannot compact the pop journal; retrying")
		return false
	}
	return done
}

// Hold blocks all writes while fn runs, so that fn can copy the files.
func (j *Journal) Hold(fn func()) {
	for _, mu := range [...]*sync.Mutex{&j.compactMu, &j.syncMu, &j.mu} {
		mu.Lock()
		defer mu.Unlock()
	}
	fn()
}

// makeSpare allocates the next file without blocking appends to the current one.
func (j *Journal) makeSpare() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.spare != nil || j.sealed {
		return nil
	}
	number := j.number()
	j.making = true
	j.mu.Unlock()
	f, err := j.create(number, j.opts.FileSize)
	j.mu.Lock()
	j.making = false
	j.made.Broadcast()
	j.setSpare(f, err)
	return err
}

// shrink compacts the oldest files while the journal is more than twice the size of the state.
func (j *Journal) shrink() error {
	for {
		j.mu.Lock()
		if j.sealed {
			j.mu.Unlock()
			return nil
		}
		oldest, n := j.files[0], len(j.files)
		end, damaged := oldest.end, oldest.number < j.damagedBelow
		j.mu.Unlock()
		few := 2 + 2*int(j.opts.State.Size()/int64(j.opts.FileSize))
		if n < 2 || (!damaged && n <= few && !(n > 2 && j.opts.State.Idle(oldest.number))) {
			return nil
		}
		if err := j.compact(oldest, end); err != nil {
			return err
		}
		if tasks.Stopped(j.stop) {
			return nil
		}
		// Appends must not wait until a long compaction ends. After a failure, the roll's wake-up causes a retry.
		_ = j.makeSpare()
	}
}

// compact appends the live records of a file again and removes it.
func (j *Journal) compact(f *file, end int) error {
	if !j.opts.State.Idle(f.number) {
		// RewriteRest covers what an unreadable page hides.
		if err := j.rewrite(f, end); err != nil && !pagefault.Is(err) {
			return err
		}
	}
	if err := j.opts.State.RewriteRest(f.number); err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	return j.remove(f)
}

// rewrite shows the state each record of a file.
func (j *Journal) rewrite(f *file, end int) (err error) {
	defer pagefault.Arm().Catch(&err)
	for at := headerSize; at < end; {
		kind, payload, next, ok := f.read(at)
		if !ok {
			at = f.resume(at, end)
			continue
		}
		if kind < firstOwn {
			if err := j.opts.State.Rewrite(f.number, kind, payload); err != nil {
				return fmt.Errorf("journal: %w", err)
			}
		}
		at = next
	}
	return nil
}

// remove deletes the oldest file once its rewritten records and the mark of its removal are durable.
func (j *Journal) remove(f *file) error {
	watermark := j.opts.State.Watermark()
	if closed, err := j.markRemoved(f, watermark); closed || err != nil {
		return err
	}
	if err := j.Sync(); err != nil {
		return err
	}
	j.syncMu.Lock()
	j.mu.Lock()
	j.files = j.files[1:]
	j.mu.Unlock()
	j.syncMu.Unlock()
	if err := f.region.Close(); err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	if err := j.opts.FS.Remove(nameOf(j.opts.Dir, f.number)); err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	if err := j.opts.FS.SyncDir(j.opts.Dir); err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	return nil
}

// markRemoved appends a mark that the journal starts after f, unless the journal is closed.
func (j *Journal) markRemoved(f *file, watermark int64) (closed bool, err error) {
	j.syncMu.Lock()
	defer j.syncMu.Unlock()
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.closed {
		return true, nil
	}
	for j.making {
		j.made.Wait()
	}
	if j.sealed || !j.current().fits(maxMark) {
		if _, err := j.roll(); err != nil {
			return false, err
		}
	}
	return false, j.writeMark(f.number+1, watermark)
}
