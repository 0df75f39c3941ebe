package ha

import "time"

const (
	// A slave that is more than farBehind bytes behind a busy master gains catchUpRate bytes a second on it. At full
	// speed its copy would take the disk, the network and a core from the clients.
	farBehind   = 16 << 20
	catchUpRate = 32 << 20
	// busyFor is how long a master counts as busy after a put.
	busyFor = 100 * time.Millisecond
	// maxCredit makes up for timers that fire late.
	maxCredit = 10 * time.Millisecond
)

// pacer limits the rate of a transfer.
type pacer struct {
	paid time.Time // when the rate covers the bytes sent
	end  int64     // the growth of the log below is accounted for
	grew time.Time // when end last changed
}

// charge returns the pause that some bytes cost.
func (p *pacer) charge(bytes, perSecond int64, now time.Time) time.Duration {
	if earliest := now.Add(-maxCredit); p.paid.Before(earliest) {
		p.paid = earliest
	}
	p.paid = p.paid.Add(time.Duration(float64(bytes) / float64(perSecond) * float64(time.Second)))
	return p.paid.Sub(now)
}

// catchUp is charge for a slave that is far behind. The growth of the log is free, or it might never arrive.
func (p *pacer) catchUp(bytes, end int64, now time.Time) time.Duration {
	p.end = max(p.end, end-farBehind)
	free := min(bytes, end-p.end)
	p.end += free
	if free > 0 {
		p.grew = now
	}
	if now.Sub(p.grew) > busyFor {
		return 0
	}
	return p.charge(bytes-free, catchUpRate, now)
}
