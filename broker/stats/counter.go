package stats

import (
	"math"
	"slices"
	"sync/atomic"
)

// counter is a quantity: its sum, how many times something was added, and the samples
// its averages are made of.
type counter struct {
	sum, times atomic.Int64
	past       *history // nil before the first sample; guarded by Service.sampleMu
}

// history is the samples of a counter.
type history struct{ minute, hour, day series }

// samples returns the counter's history. Service.sampleMu is held.
func (c *counter) samples() history {
	if c.past == nil {
		return history{}
	}
	return *c.past
}

func (c *counter) add(n int64) { c.addMany(n, 1) }

func (c *counter) addMany(sum, times int64) {
	c.sum.Add(sum)
	c.times.Add(times)
}

func (c *counter) sample(now int64) sample {
	return sample{at: now, sum: c.sum.Load(), times: c.times.Load()}
}

// Rate is a counter over one period, as VIEW_BROKER_STATS_DATA (315) answers it.
type Rate struct {
	Sum   int64   `json:"sum"`
	TPS   float64 `json:"tps"`
	AvgPT float64 `json:"avgpt"` // mean of one addition
}

// View is a counter over the last minute, hour and day.
type View struct {
	Minute Rate `json:"statsMinute"`
	Hour   Rate `json:"statsHour"`
	Day    Rate `json:"statsDay"`
}

// used reports whether the counter ever counted. Tools do not see an unused counter.
func (c *counter) used() bool { return c.times.Load() > 0 }

// view returns the counter's rates. The minute ends at the last ten-second sample; hour and day end now.
// Service.sampleMu is held.
func (c *counter) view(now int64) View {
	v, h := c.sample(now), c.samples()
	return View{Minute: h.minute.rate(), Hour: h.hour.until(v, hourKept, hourEvery*1000), Day: h.day.until(v, dayKept, dayEvery*1000)}
}

type sample struct {
	at         int64 // ms
	sum, times int64
}

// series is the newest samples of a counter, oldest first. Most counters of a large broker stand still, so equal samples
// share a run.
type series []run

// A run is a sample and its repetitions, which lie evenly within spanMs after it.
type run struct {
	sample
	repeats, spanMs int32
}

func (r run) last() sample {
	r.at += int64(r.spanMs)
	return r.sample
}

// rest returns a run that has repeats without its first sample.
func (r run) rest() run {
	step := r.spanMs / r.repeats
	r.at += int64(step)
	return run{r.sample, r.repeats - 1, r.spanMs - step}
}

func (s series) count() int {
	n := len(s)
	for i := range s {
		n += int(s[i].repeats)
	}
	return n
}

// push adds a sample and keeps at most limit. As in RocketMQ, a zero sample one period (ms) earlier precedes the
// first.
func (s *series) push(v sample, limit int, period int64) {
	if len(*s) == 0 {
		*s = append(make(series, 0, 2), run{sample: sample{at: v.at - period}})
	}
	if s.count() == limit {
		s.dropOldest()
	}
	newest := &(*s)[len(*s)-1]
	if span := v.at - newest.at; newest.sum == v.sum && newest.times == v.times && span <= math.MaxInt32 {
		newest.repeats++
		newest.spanMs = int32(span)
		return
	}
	*s = append(*s, run{sample: v})
}

func (s *series) dropOldest() {
	if oldest := (*s)[0]; oldest.repeats > 0 {
		(*s)[0] = oldest.rest()
	} else {
		*s = slices.Delete(*s, 0, 1)
	}
}

// rate is the difference between the newest and the oldest sample.
func (s series) rate() Rate {
	if len(s) == 0 {
		return Rate{}
	}
	return between(s[0].sample, s[len(s)-1].last())
}

// until returns the rate from the oldest sample to v. A full series skips its oldest sample, so that the span stays
// within the period. An empty series starts from zero, as in push.
func (s series) until(v sample, limit int, period int64) Rate {
	switch {
	case len(s) == 0:
		return between(sample{at: v.at - period}, v)
	case s.count() < limit:
		return between(s[0].sample, v)
	case s[0].repeats > 0:
		return between(s[0].rest().sample, v)
	}
	return between(s[1].sample, v)
}

func between(from, to sample) Rate {
	r := Rate{Sum: to.sum - from.sum}
	if ms := to.at - from.at; ms > 0 {
		r.TPS = float64(r.Sum) * 1000 / float64(ms)
	}
	if times := to.times - from.times; times > 0 {
		r.AvgPT = float64(r.Sum) / float64(times)
	}
	return r
}

// ring is one total's samples of every second, for averages over 10 s, 1 min and 10 min.
type ring struct {
	samples []sample
	next    int // where the next one goes once the ring is full
}

const ringSize = 601

func (r *ring) push(v sample) {
	if len(r.samples) < ringSize {
		r.samples = append(r.samples, v)
		return
	}
	r.samples[r.next] = v
	r.next = (r.next + 1) % ringSize
}

// tps is the average over the last seconds, or over what there is.
func (r *ring) tps(seconds int) float64 {
	n := len(r.samples)
	if n < 2 {
		return 0
	}
	newest := r.samples[(r.next+n-1)%n]
	oldest := r.samples[(r.next+n-1-min(seconds, n-1))%n]
	return between(oldest, newest).TPS
}
