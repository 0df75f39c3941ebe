package clock

// WallMillis returns the wall clock that belongs to c, or c's own time if it has none.
func WallMillis(c Clock) int64 {
	if l, ok := c.(*Timeline); ok { // every send comes here, and this is cheaper than asking for an interface
		return l.WallMillis()
	}
	if w, ok := c.(interface{ WallMillis() int64 }); ok {
		return w.WallMillis()
	}
	return c.NowMillis()
}

// WallOffsetMillis returns what turns a time of c into wall time. It is 0 until the wall clock is stepped, and it
// changes only with a step.
func WallOffsetMillis(c Clock) int64 {
	switch c := c.(type) {
	case *Timeline:
		return c.steppedMillis()
	case interface{ WallMillis() int64 }:
		return c.WallMillis() - c.(Clock).NowMillis()
	}
	return 0
}

// FromWall returns the time of c at which the wall clock showed a past time, such as a store timestamp. If it showed
// that time more than once, the last one counts.
func FromWall(c Clock, wallMillis int64) int64 {
	if l, ok := c.(*Timeline); ok {
		return l.fromWall(wallMillis)
	}
	return wallMillis - WallOffsetMillis(c)
}

// LatestBefore compares two present times, of c and of c's wall clock, and returns the latest that is before atMillis. If
// neither is, LatestBefore returns the earlier time. So a cancel need not say which clock atMillis is on.
func LatestBefore(c Clock, atMillis int64) int64 {
	now, wall := c.NowMillis(), WallMillis(c)
	if later := max(now, wall); later < atMillis {
		return later
	}
	return min(now, wall)
}
