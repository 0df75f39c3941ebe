package region_test

import (
	"errors"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

// faults are set by the test.
type faults struct{ space, sync error }

func (f *faults) NoSpace() error { return f.space }
func (f *faults) NoSync() error  { return f.sync }

var errPlanned = errors.New("planned")

func TestFaulty_NoSpace(t *testing.T) {
	t.Parallel()
	for name, under := range map[string]region.FS{"memory": region.NewMemory(), "disk": region.OS{Root: t.TempDir()}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fillUp(t, under)
		})
	}
}

func fillUp(t *testing.T, under region.FS) {
	t.Helper()
	why := &faults{}
	tree := region.NewFaulty(under, why)
	piece := func(name string) region.Region {
		r := mapped(t, tree, name, 8192)
		t.Cleanup(func() { assert.NoError(t, r.Close()) })
		return r
	}
	require.NoError(t, piece("d/kept").Reserve(0, 8192))
	why.space = errPlanned
	_, err := tree.Space()
	assert.True(t, errors.Is(err, region.ErrNoSpace) && errors.Is(err, errPlanned), "space: %v", err)
	more := piece("more")
	err = more.Reserve(0, 4096)
	assert.True(t, errors.Is(err, region.ErrNoSpace) && errors.Is(err, errPlanned), "reserve: %v", err)
	assert.ErrorIs(t, tree.WriteFile("small", make([]byte, 10)), region.ErrNoSpace, "write")
	// What is removed is the only space there is.
	require.NoError(t, errors.Join(tree.Remove("missing"), tree.Remove("d"), tree.WriteFile("small", nil)))
	assert.ErrorIs(t, more.Reserve(0, 4096), region.ErrNoSpace, "a directory gave space")
	why.space = nil
	require.NoError(t, piece("d/kept").Reserve(0, 8192))
	why.space = errPlanned
	assert.NoError(t, errors.Join(tree.Remove("d/kept"), more.Reserve(0, 4096), tree.WriteFile("small", make([]byte, 4096)), more.Reserve(4096, 8192)))
	assert.NoError(t, more.Reserve(100, 8000), "what is reserved needs no space")
	assert.ErrorIs(t, piece("third").Reserve(0, 1), region.ErrNoSpace, "more went in than there")
	require.NoError(t, tree.Remove("third"))
	assert.ErrorIs(t, piece("third").Reserve(0, 1), region.ErrNoSpace, "a file that got no space gave some")
	why.space = nil
	assert.NoError(t, errors.Join(more.Reserve(0, 8192), tree.WriteFile("small", make([]byte, 10))))
	s, err := tree.Space()
	assert.True(t, err == nil && s.Free != 0, "%+v, %v", s, err)
}

func TestFaulty_NoSync(t *testing.T) {
	t.Parallel()
	why := &faults{}
	tree := region.NewFaulty(region.NewMemory(), why)
	r := mapped(t, tree, "f", 4096)
	for _, planned := range []error{nil, errPlanned, nil} {
		why.sync = planned
		for name, err := range map[string]error{
			"region": r.Sync(0, 10), "directory": tree.SyncDir("."), "all": tree.SyncAll(), "small file": tree.WriteFile("s", []byte("x")),
		} {
			assert.ErrorIs(t, err, planned, name)
		}
	}
}
