package pagefault_test

import (
	"os"
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

func TestAFaultReachesTheWatcherOfItsStore(t *testing.T) {
	root, logged := t.TempDir(), 0
	own := pagefault.Watch(root, func(error) { logged++ })
	defer own.Close()
	other := pagefault.Watch("other", func(err error) { t.Error(err) })
	defer other.Close()
	require.NoError(t, pagefault.Watch(root, func(err error) { t.Error(err) }).Close())
	file, err := region.OS{Root: root}.Open("a/b", os.Getpagesize()+1)
	require.NoError(t, err)
	defer file.Close()
	require.NoError(t, os.Truncate(root+"/a/b", 1))
	touch := func() { pagefault.Touch(file.Bytes()[7:]) }
	err = pagefault.Try(func() error { touch(); return nil })
	if files, stopped := own.Faults(); !pagefault.Is(err) || stopped || !slices.Equal(files, []string{"a/b"}) {
		t.Errorf("%v; files %q, stopped %v", err, files, stopped)
	}
	pagefault.Contain(touch)
	assert.Error(t, pagefault.Try(func() error { touch(); return nil })) // the goroutine stays stopped
	assert.True(t, own.FaultedIn("a") && !other.FaultedIn("a"))
	_, stopped := own.Faults()
	assert.True(t, stopped && logged == 1, "stopped %v, logged %d times", stopped, logged)
}

func TestANilPointerStillPanics(t *testing.T) {
	defer func() {
		assert.True(t, recover() != nil, "the panic is swallowed")
	}()
	var missing *error
	_ = pagefault.Try(func() error { return *missing })
}
