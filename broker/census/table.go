package census

import "github.com/wheelmq/wheelmq/broker/delayed"

const pageCells = 64

// cells counts the messages of a series by unit of time, in sparse pages.
type cells map[int64]*[pageCells]int32

// scope is what a table counts.
type scope struct {
	topic        string // "" means all
	fromMs, toMs int64
	unitMs       int64
}

func (s scope) covers(other scope) bool {
	return s.topic == other.topic && s.unitMs == other.unitMs && s.fromMs <= other.fromMs && s.toMs >= other.toMs
}

// table counts the pending messages of a scope as of a log offset.
type table struct {
	scope
	series map[string]cells // "" holds the topics beyond maxSeries
	asOf   int64
	// wallOffsetMs is the one that placed the relative delays.
	wallOffsetMs int64

	approximate bool
	crowded     bool  // topics without a series have changed, and may deserve one now
	rebuildAt   int64 // wire clock; applies if approximate or crowded
}

// maxSeries bounds memory. A series takes up to 2.5 MB per year of minutes, or 17 kB per hour of seconds.
func (t *table) maxSeries() int {
	if t.unitMs == minuteMs {
		return 2 * shownSeries
	}
	return 128
}

func (t *table) apply(d delayed.Delta) {
	if t.topic != "" && t.topic != string(d.Topic) {
		return
	}
	t.approximate = t.approximate || d.Estimated
	if d.DueMs < t.fromMs || d.DueMs >= t.toMs {
		return
	}
	series, cell := t.seriesOf(d.Topic), d.DueMs/t.unitMs
	page := series[cell/pageCells]
	if page == nil {
		page = new([pageCells]int32)
		series[cell/pageCells] = page
	}
	page[cell%pageCells] = max(0, page[cell%pageCells]+d.N)
}

func (t *table) seriesOf(topic []byte) cells {
	if series, ok := t.series[string(topic)]; ok {
		return series
	}
	if len(t.series) > t.maxSeries() {
		t.crowded = true
		return t.series[""]
	}
	series := cells{}
	t.series[string(topic)] = series
	return series
}

// read visits the non-empty cells in [fromMs, toMs), and drops the pages before now.
func (t *table) read(now, fromMs, toMs int64, visit func(topic string, dueMs, n int64)) {
	t.fromMs = max(t.fromMs, now)
	for topic, series := range t.series {
		for number, page := range series {
			if (number+1)*pageCells*t.unitMs <= now {
				delete(series, number)
			}
			for i, n := range page {
				if at := (number*pageCells + int64(i)) * t.unitMs; n > 0 && at >= fromMs && at < toMs {
					visit(topic, at, int64(n))
				}
			}
		}
	}
}
