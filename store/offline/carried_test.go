package offline_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/offline"
	"github.com/wheelmq/wheelmq/store/region"
)

func TestCheck_CoversCarriedAndPurgedTopics(t *testing.T) {
	t.Parallel()
	must := func(errs ...error) {
		t.Helper()
		require.NoError(t, errors.Join(errs...))
	}
	b := build(t)
	must(b.s.SetReserve("audit", store.ReserveForever))
	b.put("audit", 0, "purged")
	must(b.s.Hide(map[string]int64{"audit": b.s.Published()}))
	b.put("audit", 0, "carried")
	b.plain("T", 800)
	must(b.s.Hide(map[string]int64{"T": b.s.Published()}), b.s.Flush())
	b.s.SetRetention(store.Retention{ReservedMs: -1, MaxRatio: -1, WarnRatio: 1, IntervalMs: 10})
	await.Until(t, "retention", func() bool { return b.s.MinCommitLogOffset() == 2*b.s.CommitLogFileSize() })
	b.close()

	look := func() string {
		d, err := offline.Open(region.OS{Root: b.dir, ReadOnly: true})
		must(err)
		defer d.Close()
		report, err := d.Inspect()
		must(err)
		result, err := d.Check(nil)
		must(err)
		return fmt.Sprint(report.Topics, report.CarriedFiles, result.Findings)
	}
	require.Equal(t, look(), "[{T false 0 [{0 400 400} {1 400 400}]} {audit false 0 [{0 1 2}]}] 1 []")
	files, err := filepath.Glob(filepath.Join(b.dir, "carried", "*"))
	must(err)
	content, err := os.ReadFile(files[0])
	must(err, os.WriteFile(files[0], bytes.Replace(content, []byte("carried"), []byte("carrion"), 1), 0o600))
	assert.Contains(t, look(), "is damaged", "with a damaged body")
	must(os.Remove(files[0]))
	assert.Contains(t, look(), "1 message from before the log has no intact record", "without the file")
}
