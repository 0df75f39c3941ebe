package lifecycle

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// cell is the result of one kind of consumer of one client in one event.
type cell struct {
	event, topic string
	result
}

const resultsHeader = "event\tconsumer\tsent\tlost\treplayed\tduplicated\treordered\tfailed\ttimed_out\tpause_ms\n"

// resultsMu guards the files, which parallel events update.
var resultsMu sync.Mutex

func resultsFile(server string) string { return testdata("results/" + server + ".tsv") }

func loadResults(t *testing.T, server string) (cells []cell) {
	text := require.Value(os.ReadFile(resultsFile(server)))(t)
	for line := range strings.Lines(strings.TrimPrefix(string(text), resultsHeader)) {
		var c cell
		var millis int
		_, err := fmt.Sscan(line, &c.event, &c.topic, &c.sent, &c.lost, &c.replayed, &c.duplicated, &c.reordered, &c.failed, &c.timedOut, &millis)
		require.NoError(t, err, line)
		c.pause = time.Duration(millis) * time.Millisecond
		cells = append(cells, c)
	}
	return cells
}

// saveResults replaces the given cells and keeps the others, so that a single event can be repeated.
func saveResults(t *testing.T, server string, cells []cell) {
	resultsMu.Lock()
	defer resultsMu.Unlock()
	kept := slices.DeleteFunc(loadResults(t, server), func(old cell) bool {
		return slices.ContainsFunc(cells, func(c cell) bool { return c.event == old.event && c.topic == old.topic })
	})
	var lines []string
	for _, c := range append(kept, cells...) {
		lines = append(lines, fmt.Sprintf("%s\t%s\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%d\n",
			c.event, c.topic, c.sent, c.lost, c.replayed, c.duplicated, c.reordered, c.failed, c.timedOut, c.pause.Milliseconds()))
	}
	slices.Sort(lines)
	require.NoError(t, os.WriteFile(resultsFile(server), []byte(resultsHeader+strings.Join(lines, "")), 0o600))
}
