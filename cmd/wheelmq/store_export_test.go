package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
	"github.com/wheelmq/wheelmq/store/timer/rocketmq"
)

// TestStore_Export copies a store, leaves it as it is, and copies over nothing.
func TestStore_Export(t *testing.T) {
	t.Parallel()
	dir, to := smallStore(t), filepath.Join(t.TempDir(), "made", "copy")
	out, errs := exits(t, 0, "store", "export", "--to", to, dir)
	require.Equal(t, errs, "")
	assert.Contains(t, out, "0 messages wait")
	assert.Contains(t, out, "  mappedFileSizeCommitLog=131072\n")
	succeeds(t, "store", "check", dir)
	succeeds(t, "store", "check", to)
	if c, ok, err := rocketmq.ReadCheckpoint(region.OS{Root: to}); !ok || err != nil || !c.Ours() {
		t.Errorf("the copy's timers begin at %+v, %t, %v", c, ok, err)
	}
	if _, ok, err := rocketmq.ReadCheckpoint(region.OS{Root: dir}); ok || err != nil {
		t.Errorf("the store has changed: %t, %v", ok, err)
	}
	for want, args := range map[string][]string{
		"it holds files already": {"--to", to, dir},
		"inside of the store":    {"--to", filepath.Join(dir, "x"), dir},
		`"to" not set`:           {dir},
		"not a store":            {"--to", filepath.Join(to, "x"), t.TempDir()},
		"did not end cleanly":    {"--to", t.TempDir(), crashed(t)},
	} {
		var errs strings.Builder
		if code := run(append([]string{"store", "export"}, args...), io.Discard, &errs); code == 0 || !strings.Contains(errs.String(), want) {
			t.Errorf("%s: exit code %d, %s", want, code, &errs)
		}
	}
}

// crashed makes a store whose server was killed.
func crashed(t *testing.T) string {
	t.Helper()
	dir := smallStore(t)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "abort"), []byte("1"), 0o600))
	return dir
}
