package archive

import (
	"runtime"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

const (
	// A master is busy for busyMs after its log has grown.
	busyMs = 1000
	// The snapshot of a busy master pauses for paceMs after each paceBytes, which makes about 6 MB a second.
	paceBytes, paceMs = 64 << 10, 10
	// Beyond hurryBytes it pauses only for hurryMs, because a large store has no backup until its first snapshot ends.
	hurryBytes, hurryMs = 4 << 30, 2
)

// pace leaves the CPU to the sends and the timers after n bytes. It never keeps a snapshot below twice the speed of the log.
func (p *packing) pace(n int64) error {
	before := p.copied
	p.copied += n
	if p.copied/chunkSize == before/chunkSize {
		return nil
	}
	o := &p.writer.opts
	end, now := o.Store.LogEnd(), o.WireClock.NowMillis()
	if end > max(p.logEnd, p.manifest.LogEnd) {
		p.logEnd, p.busyUntilMs = end, now+busyMs
	}
	if now >= p.busyUntilMs || p.copied <= 2*(end-p.manifest.LogEnd) {
		return nil
	}
	err := p.packer.encoder.Flush() // or zstd would compress four chunks at once
	switch {
	case p.copied/paceBytes == before/paceBytes:
		runtime.Gosched() // Go fires the timers of this thread's processor between goroutines
		yieldCPU()
	case p.copied < hurryBytes:
		tasks.Pause(p.ctx, millis(paceMs))
	default:
		tasks.Pause(p.ctx, millis(hurryMs))
	}
	return err
}
