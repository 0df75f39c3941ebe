package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store"
)

func TestStore_Import(t *testing.T) {
	t.Parallel()
	from, to := smallStore(t), filepath.Join(t.TempDir(), "made", "new")
	// Without the meta file it is a store of RocketMQ.
	require.NoError(t, os.RemoveAll(filepath.Join(from, store.MetaFile)))
	out := succeeds(t, "store", "import", "-o", "json", from, to)
	var report struct {
		Store    string
		Messages int
	}
	require.NoError(t, json.Unmarshal([]byte(out), &report))
	assert.Equal(t, report.Store, to)
	assert.NotEqual(t, report.Messages, 0)
	succeeds(t, "store", "check", to)
	for want, args := range map[string][]string{
		"is not empty":          {from, to},
		"a WheelMQ store":       {to, to + "2"},
		"lies in":               {from + "/", from},
		"is not a store":        {t.TempDir(), to + "2"},
		"--message-delay-level": {"--message-delay-level", "1s soon", from, to + "2"},
	} {
		_, said := exits(t, exitNoStore, append([]string{"store", "import"}, args...)...)
		assert.Contains(t, said, want)
	}
}
