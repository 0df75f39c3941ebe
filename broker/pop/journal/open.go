package journal

import (
	"errors"
	"fmt"
	"path"
	"sync"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

// Open returns a journal. Call Replay next.
func Open(opts Options) *Journal {
	if opts.FileSize == 0 {
		opts.FileSize = defaultFileSize
	}
	j := &Journal{
		opts: opts, wakeSyncer: tasks.NewSignal(), wakeCompactor: tasks.NewSignal(), stop: make(chan struct{}),
	}
	j.made = sync.NewCond(&j.mu)
	return j
}

// Start starts background syncs and compaction.
func (j *Journal) Start() {
	j.prepareFirstAppend()
	j.started.Add(2)
	go j.syncer()
	go j.compactor()
}

// prepareFirstAppend allocates the spare of a journal that has been used before, so that no event loop has to wait for it.
func (j *Journal) prepareFirstAppend() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.sealed || j.spare != nil || len(j.files) == 0 {
		return
	}
	spare, err := j.create(j.number(), j.opts.FileSize)
	if err != nil {
		j.opts.Log.WithError(err).Warn("cannot preallocate a pop journal file; the first pop will try again")
		return
	}
	j.spare = spare
}

// Close syncs the journal and marks it as cleanly closed. It requires Replay, but not Start.
func (j *Journal) Close() error { return j.close(j.end) }

// CloseUnclean is like Close, but the next Replay sees the journal as after a kill.
func (j *Journal) CloseUnclean() error { return j.close(func() error { return nil }) }

func (j *Journal) close(markEnd func() error) error {
	close(j.stop)
	j.started.Wait()
	err := j.Sync()
	if err == nil {
		err = markEnd()
	}
	j.syncMu.Lock()
	defer j.syncMu.Unlock()
	j.mu.Lock()
	j.closed = true
	all := j.files
	if j.spare != nil {
		all = append(all, j.spare)
	}
	j.mu.Unlock()
	j.complete(never, ErrClosed)
	for _, f := range all {
		err = errors.Join(err, f.region.Close())
	}
	return err
}

// endName is the file that holds the position of the last clean close.
const endName = "closed"

// end writes the file endName.
func (j *Journal) end() error {
	j.mu.Lock()
	f := j.current()
	if f == nil {
		j.mu.Unlock()
		return nil
	}
	text := fmt.Sprintf("%d %d\n", f.number, f.end)
	j.mu.Unlock()
	if err := j.opts.FS.WriteFile(path.Join(j.opts.Dir, endName), []byte(text)); err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	return nil
}

// ended reports whether nothing was appended since the last clean close. It ignores later, empty files.
func (r *replay) ended() bool {
	at, ok := r.closed()
	for i := len(r.files) - 1; ok && i >= 0; i-- {
		if f := r.files[i]; f.number == at.file || f.end > headerSize {
			return f.number == at.file && f.end == int(at.at)
		}
	}
	return false
}

// closed returns the position of the last clean close, up to which everything was durable.
func (r *replay) closed() (at position, ok bool) {
	b, err := r.j.opts.FS.ReadFile(path.Join(r.j.opts.Dir, endName))
	if err != nil {
		return position{}, false
	}
	_, err = fmt.Sscanf(string(b), "%d %d", &at.file, &at.at)
	return at, err == nil
}
