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

	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/internal/spillsort"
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
		require.NoError(t, errors.Join(err, s.Close()))
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("with %d bytes, %d of %d records came, or in another order", memory, len(got), len(want))
		}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("the directory has %v: %v", left, err)
	}
}

func TestSorter_NeedsAFileOnlyBeyondItsMemory(t *testing.T) {
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "absent"))
	s := spillsort.Sorter{Memory: 1000}
	defer s.Close()
	require.NoError(t, s.Add(spillsort.Key{}, make([]byte, 500)))
	if err := s.Add(spillsort.Key{}, make([]byte, 500)); !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), "TMPDIR") {
		t.Errorf("got %v", err)
	}
}
