package bulk_test

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/bulk"
	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/wheelmqtest"
)

func TestCancelledLevelMessagesInAStoppedStore(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	t.Run("cancel", func(t *testing.T) {
		r := newRig(t, wheelmqtest.Dir(dir))
		r.produceMixed("kept", 2, hour, 18)
		r.produceMixed("cancelled", 6, hour, 18)
		r.finish(r.start(control.Change{Action: bulk.Cancel, Selection: control.Selection{Topic: "cancelled"}}), 6)
	})
	_, err := broker.Export(t.Context(), dir, t.TempDir(), broker.Heir{}, logrus.New(), nil)
	if !errors.Is(err, broker.ErrNotExportable) || !strings.Contains(err.Error(), "3 cancelled") {
		t.Errorf("export: %v", err)
	}
	require.NoError(t, persist.At(filepath.Join(dir, "config")).Remove("delayOffset.json"))
	assert.Len(t, newRig(t, wheelmqtest.Dir(dir)).Pending(), 2, "without the offsets file")
}
