package main

import (
	"os"
	"runtime/debug"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/base/memory"
)

// limitHeap makes Go collect garbage before the process reaches its limit. An embedded server leaves that to its program.
func limitHeap(c *config.Config) {
	paceCollector()
	if limit := memory.Choose(c.MemoryLimit); limit.Bytes > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(limit.HeapBytes())
	}
}
