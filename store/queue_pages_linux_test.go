package store_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

func TestQueue_AShortOneCachesNoEmptyPages(t *testing.T) {
	opts := options(t.TempDir())
	opts.ConsumeQueueFileSize = store.DefaultConsumeQueueFileSize
	s := keepOpen(t, opts)
	fill(t, s, 0, 2)
	verify(t, s, 2)

	tree := region.OS{Root: filepath.Join(opts.Dir, "consumequeue")}
	file := require.Value(tree.Open("T/0/00000000000000000000", 0))(t)
	defer file.Close()
	empty := 5 * os.Getpagesize()
	assert.True(t, !region.CacheOf(file).Resident(empty, empty+1), "the hole behind the only unit is in memory")
}

// Without read-ahead, a start or a scan waits for the disk at each page of a long queue.
func TestQueue_ALongOneIsReadAhead(t *testing.T) {
	t.Parallel()
	opts := options(t.TempDir())
	opts.ConsumeQueueFileSize = 8000 * store.UnitSize
	opts.CommitLogFileSize = 8 << 20
	pageByPage := regexp.MustCompile(regexp.QuoteMeta(opts.Dir) + `/consumequeue/T/.*\n(\w+: .*\n)*?VmFlags:.* rr`)
	check := func(when string) {
		assert.True(t, !pageByPage.Match(require.Value(os.ReadFile("/proc/self/smaps"))(t)), "a file is read page by page %s", when)
	}
	s := mustOpen(t, opts)
	fill(t, s, 0, 2*8001)
	check("after the sends")
	mustClose(t, s)
	keepOpen(t, opts)
	check("after a start")
}
