package timer

import "maps"

const (
	secondsPerHour = 3600
	// removalHours is how far ahead removals are counted. Each hour with one takes 14 kB.
	removalHours = 96
)

// removals counts the CancelRef entries that were added since the start, by hour and second.
type removals map[int64]*[secondsPerHour]uint32

// countRemoval counts a CancelRef in a second.
func (tl *timeline) countRemoval(second int64) {
	hour := second / secondsPerHour
	if tl.removals[hour] == nil {
		if second > tl.wheel.NearEnd()+removalHours*secondsPerHour {
			return
		}
		first := tl.wheel.LowWatermark() / secondsPerHour
		maps.DeleteFunc(tl.removals, func(hour int64, _ *[secondsPerHour]uint32) bool { return hour < first })
		tl.removals[hour] = new([secondsPerHour]uint32)
	}
	tl.removals[hour][second%secondsPerHour]++
}

// countAt returns the number of entries in a second, without the removals and the messages that they remove.
func (tl *timeline) countAt(second int64) int64 {
	n := tl.wheel.Count(second)
	if hour := tl.removals[second/secondsPerHour]; hour != nil {
		n -= 2 * int64(hour[second%secondsPerHour])
	}
	return max(n, 0)
}

// forgetRemovals is called when a second is done, because a clock that is set back opens it again.
func (tl *timeline) forgetRemovals(second int64) {
	if hour := tl.removals[second/secondsPerHour]; hour != nil {
		hour[second%secondsPerHour] = 0
	}
}
