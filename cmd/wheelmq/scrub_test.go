package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestScrub(t *testing.T) {
	t.Parallel()
	dir, saved := t.TempDir(), t.TempDir()
	s, at := serveForCommands(t, "--store", dir, "mappedFileSizeCommitLog=8388608", "maxIndexNum=1000", "maxHashSlotNum=100",
		"diskSpaceCleanForciblyRatio=100", "diskSpaceWarningLevelRatio=100")
	defer s.stop(t)
	http := " --http " + s.ready.HTTP
	expect(t, 0, "", "topics create orders -q 1"+at)
	expect(t, 0, "", "send orders amount=100"+at)
	expect(t, 0, "last full check: none yet", "scrub"+http)
	expect(t, 0, "0 found, 0 repaired", "scrub start --wait"+http)

	log := require.Value(os.OpenFile(filepath.Join(dir, "commitlog", strings.Repeat("0", 20)), os.O_RDWR, 0))(t)
	defer log.Close()
	require.Value(log.WriteAt([]byte("9"), 88+int64(len("amount="))))(t)
	out, said := exits(t, 0, strings.Fields("backup --json "+saved+http)...)
	assert.Contains(t, said, "1 damaged record")
	assert.Contains(t, out, `"damaged": 1`)
	expect(t, exitDegraded, "", "scrub start --wait"+http)
	var shown strings.Builder
	run(strings.Fields("scrub"+http), &shown, io.Discard)
	assert.Contains(t, shown.String(), "offset 0 in queue 0 of orders", "scrub")
}
