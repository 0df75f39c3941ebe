package store_test

import (
	"os"
	"path/filepath"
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
