package spillsort_test

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/disk/spillsort"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestSorter_SortsInMemoryAndInRuns(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	for _, memory := range []int{0, 1000, 100_000, 1 << 30} {
		random, s := rand.New(rand.NewPCG(1, 2)), spillsort.Sorter{Memory: memory}
		var want, got []string
		for _, i := range random.Perm(500) {
			key := spillsort.Key{random.Int64N(9), random.Int64N(9), int64(i)}
			text := fmt.Sprintf("%03d %s", key, strings.Repeat("x", random.IntN(6000)))
			want = append(want, text)
			require.NoError(t, s.Add(key, []byte(text)))
		}
		err := s.Each(func(data []byte) error {
			got = append(got, string(data))
			return nil
		})
		assert.ErrorIs(t, s.Each(func([]byte) error { return fs.ErrClosed }), fs.ErrClosed)
		assert.Len(t, require.Value(os.ReadDir(dir))(t), 0, "what a kill would leave")
		require.NoError(t, errors.Join(err, s.Close()))
		slices.Sort(want)
		assert.EqualSlices(t, got, want, "with %d bytes, %d of %d records came, or in another order", memory, len(got), len(want))
	}
}

func TestSorter_NeedsAFileOnlyBeyondItsMemory(t *testing.T) {
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "absent"))
	s := spillsort.Sorter{Memory: 1000}
	defer s.Close()
	require.NoError(t, s.Add(spillsort.Key{}, make([]byte, 500)))
	err := s.Add(spillsort.Key{}, make([]byte, 1, 400))
	assert.True(t, errors.Is(err, fs.ErrNotExist) && strings.Contains(err.Error(), "TMPDIR"), err)
}
