package timer

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/text/plural"
	wheel "github.com/wheelmq/wheelmq/store/timer"
)

// timeline holds the timers of one clock: their files and the loaded buckets.
type timeline struct {
	name  string
	clock clock.Clock
	wall  bool // follows the wall clock, not the message clock
	wheel *wheel.Timeline

	loaded  []*bucket // sorted by second
	loading *loading  // the read in progress, or nil
	preview *preview  // of the next second to load, or nil
	// loadedTo is the second up to which all entries are loaded.
	loadedTo        int64
	browsed         browsedSeconds
	removals        removals
	doneBefore      int64  // low watermark at start-up
	preparedAt      int64  // second of the last Prepare
	damagedSecond   int64  // is loaded without a survey
	notReady        bool   // the next second cannot be read yet
	readError       string // why the next second cannot be read, or ""
	jobEnded        bool   // since the last Prepare
	jobError        error  // of the last job
	sortError       error  // of the last sort job
	jobs            int    // queued or running
	restores        int64  // how often lost far entries were added again
	far, farVersion int64  // cached result of firstFar, and its state.version
}

// Indexes of timelines. Their names are also their directories.
const (
	delayTimeline    = 0
	absoluteTimeline = 1
)

var timelineNames = [2]string{delayTimeline: "delay", absoluteTimeline: "absolute"}

type timelines [2]*timeline

// of returns the timeline of the wall clock or of the message clock.
func (ts *timelines) of(wall bool) *timeline {
	if wall {
		return ts[absoluteTimeline]
	}
	return ts[delayTimeline]
}

// open opens both timelines below opts.Dir from the saved states, which may be nil. If the files lack entries that the states
// list, open returns the number of missing entries and an error that wraps wheel.ErrDamaged.
func (ts *timelines) open(opts wheel.Options, saved [2]*wheel.State, logEnd int64, c clock.Clock) (lost int64, err error) {
	under := opts.Dir
	for i, name := range timelineNames {
		opts.Dir = under + "/" + name
		t, err := wheel.Open(opts, saved[i], logEnd)
		if err != nil {
			return 0, errors.Join(fmt.Errorf("timer: %w", err), closeWheels(ts[:i]))
		}
		if stats := t.Stats(); saved[i] != nil {
			lost += stats.Damaged
		}
		ts[i] = &timeline{name: name, clock: c, wall: i == absoluteTimeline, wheel: t, removals: make(removals),
			loadedTo: -1, preparedAt: -1, farVersion: -1, doneBefore: t.LowWatermark()}
	}
	if lost == 0 {
		return 0, nil
	}
	return lost, errors.Join(fmt.Errorf("timer: %w: %s missing",
		wheel.ErrDamaged, plural.Count(lost, "message is|messages are")), closeWheels(ts[:]))
}

// closeWheels closes timelines that have nothing loaded.
func closeWheels(list []*timeline) (err error) {
	for _, tl := range list {
		err = errors.Join(err, tl.wheel.Close())
	}
	return err
}

func (ts *timelines) close() (failed error) {
	for _, tl := range ts {
		if tl == nil {
			continue
		}
		for _, b := range tl.loaded {
			b.close()
		}
		tl.loaded = nil
		tl.abortLoad()
		tl.dropPreview()
		if err := tl.wheel.Close(); err != nil {
			failed = errors.Join(failed, fmt.Errorf("timer: close %s: %w", tl.name, err))
		}
	}
	return failed
}

// each visits every stored entry from a second on. It stops at an error of visit and reports damage at the end.
func (tl *timeline) each(from int64, visit func(second int64, item *wheel.Item) error) error {
	var damage error
	for browser := tl.wheel.Browse(from, math.MaxInt64); browser != nil; browser = tl.wheel.Browse(from, math.MaxInt64) {
		var failed error
		for second, item, ok := browser.Next(); ok && failed == nil; second, item, ok = browser.Next() {
			failed = visit(second, &item)
		}
		from, damage = browser.To, errors.Join(damage, browser.Err())
		browser.Close()
		if failed != nil {
			return failed
		}
	}
	return damage
}

// firstLoaded returns the earliest due time in memory, on the message clock, and its timeline.
func (ts *timelines) firstLoaded(now int64) (first int64, earliest *timeline) {
	first = never
	for _, tl := range ts {
		for _, b := range tl.loaded {
			if at := toMessageTime(b.due(), tl.now(now), now); at < first {
				first, earliest = at, tl
			}
		}
	}
	return first, earliest
}

// hasWallClock reports whether c has a separate wall clock. A virtual clock has none.
func hasWallClock(c clock.Clock) bool {
	_, ok := c.(interface{ WallMillis() int64 })
	return ok
}

// now returns the time of the timeline's clock, given the time of the message clock.
func (tl *timeline) now(now int64) int64 {
	if tl.wall {
		return clock.WallMillis(tl.clock)
	}
	return now
}

// toMessageTime converts a time of a timeline to the message clock, assuming that neither clock steps.
func toMessageTime(at, tlNow, now int64) int64 {
	if at == never || at-tlNow > never-now {
		return never
	}
	return now + at - tlNow
}

// fromWall converts a bound of a range to the message clock. The open bounds 0 and never stay open.
func fromWall(ms, wallOffsetMs int64) int64 {
	if ms <= 0 || ms > never/2 {
		return ms
	}
	return ms - wallOffsetMs
}

// next returns the first second with entries that is not loaded.
func (tl *timeline) next() (second int64, ok bool) {
	return tl.wheel.NextFrom(max(tl.wheel.LowWatermark(), tl.loadedTo+1))
}

// find returns the loaded bucket of a second, or nil.
func (tl *timeline) find(second int64) *bucket {
	if n := len(tl.loaded); n == 0 || tl.loaded[n-1].second < second {
		return nil
	}
	i := tl.index(second)
	if i < len(tl.loaded) && tl.loaded[i].second == second {
		return tl.loaded[i]
	}
	return nil
}

func (tl *timeline) index(second int64) int {
	return sort.Search(len(tl.loaded), func(i int) bool { return tl.loaded[i].second >= second })
}

func (tl *timeline) newBucket(second int64) *bucket {
	b := newBucket(second)
	b.wall = tl.wall
	return b
}

func (tl *timeline) insert(b *bucket) { tl.loaded = slices.Insert(tl.loaded, tl.index(b.second), b) }

// bucketFor returns the bucket that must receive a new entry, or nil if the second will be loaded later.
func (tl *timeline) bucketFor(second int64) *bucket {
	if b := tl.find(second); b != nil {
		return b
	}
	if tl.loading != nil {
		if b := tl.loading.bucket(second); b != nil {
			return b
		}
	}
	if second > tl.loadedTo {
		return nil
	}
	b := tl.newBucket(second)
	tl.insert(b)
	return b
}

// rewind follows a clock that was set back, so that earlier seconds accept entries again. Buckets stay loaded.
func (tl *timeline) rewind(tlNow int64) {
	if now := tlNow / 1000; now < tl.wheel.LowWatermark() {
		tl.wheel.Rewind(now)
		tl.abortLoad()
		tl.loadedTo = min(tl.loadedTo, now-1)
	}
}

// slotOf returns the second that stores a message: that of its TIMER_OUT_MS, which is where a recall looks.
func slotOf(dueMs int64) int64 { return (dueMs - 1) / 1000 }
