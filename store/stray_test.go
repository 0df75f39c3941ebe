package store_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

func TestStore_IgnoresAndKeepsStrayFiles(t *testing.T) {
	t.Parallel()
	s, dir := filledStore(t, 10)
	mustClose(t, s)
	var strays []string
	for _, in := range []string{"commitlog", "consumequeue", "consumequeue/T", "consumequeue/T/0", "index", "compaction/compactionLog"} {
		for _, name := range []string{"lost+found/#12", ".DS_Store", ".nfs000000000001a2b300000001", "._00000000000000000000", "Thumbs.db"} {
			strays = append(strays, in+"/"+name)
		}
	}
	for _, name := range strays {
		require.NoError(t, (region.OS{Root: dir}).WriteFile(name, []byte("x")))
	}
	s = mustOpen(t, options(dir))
	verify(t, s, 10)
	mustClose(t, s)
	for _, name := range strays {
		_, err := os.Stat(filepath.Join(dir, name))
		assert.NoError(t, err)
	}
}
