package main

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/store"
)

func TestStore_Import(t *testing.T) {
	t.Parallel()
	from, to := smallStore(t), filepath.Join(t.TempDir(), "made", "new")
	// Without the meta file it is a store of RocketMQ.
	require.NoError(t, os.RemoveAll(filepath.Join(from, store.MetaFile)))
	var out, errs strings.Builder
	if code := run([]string{"store", "import", "-o", "json", from, to}, &out, &errs); code != 0 {
		t.Fatalf("exit code %d: %s", code, &errs)
	}
	var report struct {
		Store    string
		Messages int
	}
	if err := json.Unmarshal([]byte(out.String()), &report); err != nil || report.Store != to || report.Messages == 0 {
		t.Errorf("%v: %s", err, &out)
	}
	assert.Equal(t, run([]string{"store", "check", to}, io.Discard, io.Discard), 0, "store check: exit code")
	for want, args := range map[string][]string{
		"is not empty":          {from, to},
		"a WheelMQ store":       {to, to + "2"},
		"lies in":               {from + "/", from},
		"is not a store":        {t.TempDir(), to + "2"},
		"--message-delay-level": {"--message-delay-level", "1s soon", from, to + "2"},
	} {
		errs.Reset()
		if code := run(append([]string{"store", "import"}, args...), io.Discard, &errs); code != exitNoStore || !strings.Contains(errs.String(), want) {
			t.Errorf("%q: exit code %d: %s", args, code, &errs)
		}
	}
}
