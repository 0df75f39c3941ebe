package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// leastGarbage is the garbage that may always pile up before a collection, in bytes.
const leastGarbage = 64 << 20

// garbagePercent is GOGC for a live heap. By default Go lets any heap double. A large one is mostly tables that stay,
// so a third as much garbage saves a third of the process's memory for a few more collections.
func garbagePercent(live uint64) int {
	return int(min(max(100*leastGarbage/max(live, 1), 33), 100))
}

// paceCollector applies garbagePercent after every collection, unless GOGC is set.
func paceCollector() {
	if os.Getenv("GOGC") == "" {
		repace(100)
	}
}

func repace(percent int) {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	if next := garbagePercent(live[0].Value.Uint64()); next != percent {
		debug.SetGCPercent(next)
		percent = next
	}
	// Nothing refers to this object, so the next collection calls repace again.
	runtime.AddCleanup(new(*int), repace, percent)
}
